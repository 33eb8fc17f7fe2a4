# frozen_string_literal: true

# Lets the transactional tests of Rails commit, so that a fault can leave something behind. Each case
# takes a snapshot of the primary database's tables instead, which is restored afterward.
module GlomersCommits
  # The cases that keep rolling back.
  ROLLBACKS = ENV.fetch("GLOMERS_ROLLBACKS", "*").lines(chomp: true)
  # The snapshot is kept here until it is restored, since a fault or a timeout may prevent that.
  SNAPSHOT = File.join(ENV.fetch("GLOMERS_DATA_DIR"), "glomers_snapshot")

  # Minitest and rspec-rails both call these hooks of Active Record.
  module Fixtures
    def before_setup
      if run_in_transaction? && GlomersCommits.commits?
        self.use_transactional_tests = false
        GlomersCommits.save
      end
      super
    end

    def after_teardown
      super
    ensure
      GlomersCommits.restore
    end
  end

  class << self
    def begin_case(name)
      @rolls_back = ROLLBACKS.include?("*") || ROLLBACKS.include?(name.tr("\n", " "))
      ActiveRecord::TestFixtures.prepend(Fixtures) if defined?(ActiveRecord::TestFixtures)
    end

    def commits?
      !@rolls_back && with_connection(&:adapter_name) != "SQLite"
    end

    def save
      restore
      File.binwrite(SNAPSHOT, Marshal.dump(with_connection { |connection| read(connection) }))
    end

    def restore
      return unless File.exist?(SNAPSHOT)

      with_connection do |connection|
        # A fault may have broken the connection.
        connection.verify!
        write(connection, Marshal.load(File.binread(SNAPSHOT)))
      end
      File.delete(SNAPSHOT)
    end

    private

    def with_connection(&block)
      ActiveRecord::Base.connection_pool.with_connection(&block)
    end

    # For each table with any rows, the statements that insert them.
    def read(connection)
      tables = connection.tables
      tests = tables.map { |table| "(SELECT count(*) FROM #{connection.quote_table_name(table)})" }
      counts = connection.select_rows("SELECT #{[*tests, 0].join(', ')}").first
      filled = tables.reject.with_index { |_, index| counts[index].to_i.zero? }
      filled.to_h { |table| [table, insertions(connection, table)] }
    end

    def insertions(connection, table)
      stored = connection.columns(table).reject { |column| column.try(:virtual?) }
      columns = stored.map { |column| connection.quote_column_name(column.name) }.join(", ")
      name = connection.quote_table_name(table)
      rows = connection.select_rows("SELECT #{columns} FROM #{name}")
      values = rows.map { |row| row.map { |value| connection.quote(value) }.join(", ") }
      values.sort.map { |row| "INSERT INTO #{name} (#{columns}) VALUES (#{row})" }
    end

    def write(connection, saved)
      present = read(connection)
      changed = (saved.keys | present.keys).reject { |table| saved[table] == present[table] }
      return if changed.empty?

      connection.transaction do
        connection.disable_referential_integrity do
          changed.each do |table|
            connection.execute("DELETE FROM #{connection.quote_table_name(table)}")
            saved.fetch(table, []).each { |statement| connection.execute(statement) }
          end
        end
      end
    end
  end
end
