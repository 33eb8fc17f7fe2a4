# frozen_string_literal: true

require_relative "glomers_commits"
require_relative "glomers_marks"
require_relative "glomers_tap"

# A formatter for RSpec that prints TAP.
class GlomersFormatter
  RSpec::Core::Formatters.register(
    self, :start, :example_started, :example_passed, :example_pending, :example_failed, :message, :dump_summary
  )

  def initialize(_output)
    @messages = []
  end

  # RSpec ignores an ID or a line that selects nothing.
  def start(_notification)
    return if RSpec.world.wants_to_quit

    examples = RSpec.world.all_examples
    ENV.fetch("GLOMERS_TESTS", "").each_line(chomp: true) do |item|
      abort "Error: `tests` has #{item.inspect}, but there is no such case" unless exists?(item, examples)
    end
  end

  # An example without a description gets one while it runs, by which it can't be selected.
  def example_started(notification)
    example = notification.example
    @name = "#{example.metadata[:rerun_file_path].delete_prefix('./')} › #{example.full_description.strip}"
    GlomersCommits.begin_case(@name)
    GlomersMarks.patch_clients
    GlomersTap.start(@name)
  end

  def example_passed(_notification)
    GlomersTap.pass(@name)
  end

  def example_pending(_notification)
    GlomersTap.skip(@name)
  end

  def example_failed(notification)
    error = notification.exception
    errors = error.respond_to?(:all_exceptions) ? error.all_exceptions : [error]
    message = errors.map { |each| "#{each.class}: #{each.message.strip}" }.join("\n")
    GlomersTap.fail(@name, message, errors.first&.backtrace)
  end

  def message(notification)
    @messages << notification.message unless notification.message.start_with?("Run options")
  end

  def dump_summary(summary)
    GlomersTap.fail("outside of examples", @messages.join("\n")) if summary.errors_outside_of_examples_count.positive?
    GlomersTap.finish
  end

  private

  def exists?(item, examples)
    match = item.match(/\A(?<file>.+?)(\[(?<ids>[\d\s:,]+)\]|(:\d+)+)\z/) or return true
    own = examples.select { |example| File.identical?(example.metadata[:rerun_file_path], match[:file]) }
    return own.any? { |example| selected?(example) } unless match[:ids]

    match[:ids].split(",").all? do |id|
      own.any? { |example| "#{example.metadata[:scoped_id]}:".start_with?("#{id.strip}:") }
    end
  end

  def selected?(example)
    RSpec.world.filtered_examples[example.example_group].include?(example)
  end
end

# The hooks after a failed example are no part of its failure.
module GlomersTeardown
  def run_after_example
    GlomersTap.announce_failure if exception
    super
  end
end
RSpec::Core::Example.prepend(GlomersTeardown)
