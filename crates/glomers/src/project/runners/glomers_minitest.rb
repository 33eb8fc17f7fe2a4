# frozen_string_literal: true

# `glomers_minitest.rb PATH… -- OPTION…` runs files or folders of Minitest, and prints TAP.

require_relative "glomers_tap"

# Plugins replace the list of reporters, so this extends the list itself.
module GlomersReporter
  def prerecord(klass, name)
    GlomersTap.start("#{klass.name}##{name}")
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

paths = ARGV.shift(ARGV.index("--"))
ARGV.shift
paths.each do |path|
  files = File.directory?(path) ? Dir["#{path}/**/{*_test,test_*}.rb"].sort : [path]
  files.each { |file| require File.expand_path(file) }
end

require "minitest/autorun"
Minitest::CompositeReporter.prepend(GlomersReporter)
