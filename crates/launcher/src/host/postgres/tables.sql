-- One row for each table that belongs to the user: a line that describes it, and the query for its
-- rows. A partition has the name of its root. `jsonb` sorts the fields, but has no NUL.
select case
  when relkind = 'f' or is_of_extension then format(E'\nselect %L', concat(
    'glomers:omitted|', case when relkind = 'f' then 'the foreign table ' else 'the extension table ' end, root))
  else format(
    E'%s\nselect concat_ws(%L, current_catalog, %L, replace(to_json(t.*)::text, %L, %L)::jsonb) from only %s t',
    concat_ws('|', 'glomers:table', current_catalog, root, jsonb_build_object(
      'key', (
        select jsonb_agg(attname) from pg_constraint join pg_attribute on attrelid = conrelid
        where conrelid = c.oid and contype = 'p' and attnum = any (conkey)),
      'sequences', (
        select jsonb_agg(attname)
        from pg_attribute left join pg_attrdef on (adrelid, adnum) = (attrelid, attnum)
        where attrelid in (c.oid, root)
          and (attidentity <> '' or pg_get_expr(adbin, adrelid) like 'nextval(%')),
      'references', (
        select jsonb_object_agg(own.attname, jsonb_build_array(
          coalesce(pg_partition_root(confrelid), confrelid::regclass), target.attname))
        from pg_constraint
          join pg_attribute own on (own.attrelid, own.attnum) = (conrelid, conkey[1])
          join pg_attribute target on (target.attrelid, target.attnum) = (confrelid, confkey[1])
        where conrelid = c.oid and contype = 'f' and cardinality(conkey) = 1))),
    '|', root, '\u0000', '\u001a', c.oid::regclass)
  end
from pg_class c,
  coalesce(pg_partition_root(c.oid), c.oid::regclass) as root,
  lateral (select exists (select from pg_depend where objid = c.oid and deptype = 'e')) as e (is_of_extension)
where relkind in ('r', 'm', 'f') and relispopulated and relpersistence <> 't' and oid >= 16384
  and not exists (
    select
    from string_to_table(current_setting('glomers.excluded'), chr(10)) as pattern,
      replace(regexp_replace(pattern, '[_%#]', '#\&', 'g'), '*', '%') as wildcard,
      pg_class owner join pg_namespace on pg_namespace.oid = owner.relnamespace
    where owner.oid in (select c.oid union all select relid from pg_partition_ancestors(c.oid))
      and (owner.relname like wildcard escape '#' or nspname || '.' || owner.relname like wildcard escape '#'))
union all
select E'\nselect ''glomers:omitted|large objects'''
where exists (select from pg_largeobject_metadata)
