-- One query for each table that belongs to the user. `jsonb` sorts the fields, but has no NUL.
select format(
  'select concat_ws(%L, current_catalog, %L, replace(to_json(t.*)::text, %L, %L)::jsonb) from only %2$s t',
  '|', oid::regclass, '\u0000', '\u001a')
from pg_class c
where relkind = 'r' and relpersistence <> 't' and oid >= 16384
  and not exists (select from pg_depend where objid = c.oid and deptype = 'e')
  and not exists (
    select
    from string_to_table(current_setting('glomers.excluded'), chr(10)) as pattern,
      replace(regexp_replace(pattern, '[_%#]', '#\&', 'g'), '*', '%') as wildcard,
      pg_class owner join pg_namespace on pg_namespace.oid = owner.relnamespace
    where owner.oid in (select c.oid union all select relid from pg_partition_ancestors(c.oid))
      and (owner.relname like wildcard escape '#' or nspname || '.' || owner.relname like wildcard escape '#'))
