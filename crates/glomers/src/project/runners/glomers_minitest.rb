# frozen_string_literal: true

# `glomers_minitest.rb ITEM… -- OPTION…` runs each selected case of Minitest once, and prints TAP. An
# item is a file, a folder, or `FILE::CLASS#METHOD`.

require_relative "glomers_commits"
require_relative "glomers_marks"
require_relative "glomers_tap"

# Plugins replace the list of reporters, so this extends the list itself.
module GlomersReporter
  def prerecord(klass, name)
    title = "#{klass.name}##{name}"
    GlomersCommits.begin_case(title)
    GlomersMarks.patch_clients
    GlomersTap.start(title)
    super
  end

  def record(result)
    name = "#{result.klass}##{result.name}"
    if result.skipped?
      GlomersTap.skip(name)
    elsif result.passed?
      GlomersTap.pass(name)
    else
      errors = result.failures.map(&:error)
      message = errors.map { |error| "#{error.class}: #{error.message}" }.join("\n")
      GlomersTap.fail(name, message, errors.first&.backtrace)
    end
    super
  end

  def report
    GlomersTap.finish
    super
  end
end

# Leaves out the cases that are not selected. The option `--name` would take a name with two slashes
# for a pattern.
module GlomersSelection
  ONLY_CASE = ENV.values_at("GLOMERS_GROUP", "GLOMERS_CASE").compact.reject(&:empty?).join(" › ")

  class << self
    # The classes of the items that name no case, and the names of the other items.
    attr_accessor :whole_classes, :names

    def selects?(klass, method)
      name = "#{klass.name}##{method}"
      return name.tr("\n", " ").strip == ONLY_CASE unless ONLY_CASE.empty?

      names.empty? || whole_classes.include?(klass) || names.include?(name)
    end

    def exists?(name)
      Minitest::Runnable.runnables.any? do |klass|
        klass.methods_matching(/^test_/).any? { |method| name == "#{klass.name}##{method}" }
      end
    end
  end

  def runnable_methods
    super.select { |method| GlomersSelection.selects?(self, method) }
  end
end

# The teardown of a failed case is no part of its failure.
module GlomersTeardown
  def before_teardown
    GlomersTap.announce_failure unless failures.empty? || skipped?
    super
  end
end

# The plugin minitest-retry asks for this number after a failure.
module GlomersWithoutRetries
  def retry_count
    0
  end
end

items = ARGV.shift(ARGV.index("--")).map { |item| item.split("::", 2) }
ARGV.shift
named_items, whole_items = items.partition { |_, name| name }

whole_items.each do |path, _|
  files = File.directory?(path) ? Dir["#{path}/**/{*_test,test_*}.rb"].sort : [path]
  files.each { |file| require File.expand_path(file) }
end
GlomersSelection.whole_classes = defined?(Minitest::Runnable) ? Minitest::Runnable.runnables.dup : []
named_items.each { |file, _| require File.expand_path(file) }
GlomersSelection.names = named_items.map(&:last)

require "minitest/autorun"
GlomersSelection.names.each do |name|
  abort "Error: `tests` has #{name.inspect}, but there is no such case" unless GlomersSelection.exists?(name)
end
Minitest::Test.singleton_class.prepend(GlomersSelection)
Minitest::Test.prepend(GlomersTeardown)
Minitest::Retry.singleton_class.prepend(GlomersWithoutRetries) if defined?(Minitest::Retry)
Minitest::CompositeReporter.prepend(GlomersReporter)
