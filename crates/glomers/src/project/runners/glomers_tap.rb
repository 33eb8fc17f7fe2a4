# frozen_string_literal: true

# Prints TAP as the cases begin and end. A case may capture `$stdout`, so this uses a copy.
module GlomersTap
  OUTPUT = $stdout.dup.tap { |output| output.sync = true }
  @count = 0

  class << self
    def start(name)
      OUTPUT.write("\n# Subtest: #{title(name)}\n")
    end

    def pass(name, directive = "")
      OUTPUT.write("\nok #{@count += 1} - #{title(name)}#{directive}\n")
    end

    def skip(name)
      pass(name, " # SKIP")
    end

    def fail(name, message, backtrace = nil)
      stack = Array(backtrace).map { |call| "    #{call.scrub}\n" }.join
      lines = message.scrub.strip.gsub(/^/, "    ")
      block = "  ---\n  stack: |-\n#{stack}  message: |-\n#{lines}\n  ...\n"
      OUTPUT.write("\nnot ok #{@count += 1} - #{title(name)}\n#{block}")
    end

    def announce_failure
      OUTPUT.write("\n[glomers] a case has failed\n")
    end

    def finish
      OUTPUT.write("\n1..#{@count}\n")
    end

    private

    def title(name)
      name.gsub(/[\\#]/) { |special| "\\#{special}" }.tr("\n", " ")
    end
  end
end
