# frozen_string_literal: true

require "socket"

# Marks each request of Rack's test clients, and each outermost call from test code into the project.
# A mark is an exchange of HTTP that the process has with itself: the request before the call, and the
# reply after it.
module GlomersMarks
  ROOT = File.join(File.realpath(ENV.fetch("GLOMERS_PROJECT", ".")), "")
  TEST_CODE = Regexp.new(ENV.fetch("GLOMERS_TEST_CODE", "(?!)"))
  DEPENDENCIES = Regexp.new(ENV.fetch("GLOMERS_DEPENDENCIES", "(?!)"))

  # A call that takes less virtual time has sent no request. A method loses its marks after this many
  # such calls, until one takes longer.
  INSTANT_SECONDS = 0.0001
  MAX_INSTANT_CALLS = 32

  # Libraries that freeze time or mock the network replace these later.
  CLOCK = Process.method(:clock_gettime)
  CONNECT = TCPSocket.method(:new)
  LOCK = Mutex.new

  # `depth` counts the methods of the project that it is in. `error` was last raised in one of them.
  Call = Struct.new(:name, :ends, :start, :depth, :error)

  @instant_calls = Hash.new(0)
  @kinds = Hash.new do |kinds, path|
    own = path&.delete_prefix(ROOT)
    kinds[path] = if own == path || own.match?(DEPENDENCIES) then :library
                  elsif own.match?(TEST_CODE) then :test
                  else :project
                  end
  end

  # The clients of Rails, Capybara and Sinatra all use this session.
  module Session
    def process_request(uri, env)
      GlomersMarks.around_request(env["REQUEST_METHOD"], uri.path) { super }
    end
  end

  class << self
    def around_request(method, path)
      return yield if Thread.current[:glomers_call]

      status = 500
      call = Thread.current[:glomers_call] = Call.new(nil, open("#{method} /#{path.delete_prefix('/')}"), nil, 1)
      yield.tap { |response| status = response.status }
    ensure
      finish(call, status) if call
    end

    # Traces the methods of each file of the project, so that no library gets slower.
    def install
      TracePoint.new(:script_compiled) do |event|
        code = event.instruction_sequence
        trace(code) if event.eval_script.nil? && @kinds[code.absolute_path] == :project
      end.enable
      TracePoint.new(:raise) { |event| Thread.current[:glomers_call]&.error = event.raised_exception }.enable
    end

    # Call it before each case.
    def patch_clients
      Rack::Test::Session.prepend(Session) if defined?(Rack::Test::Session)
    end

    private

    def trace(code)
      TracePoint.new(:call, :return) { |event| event.event == :call ? enter(event) : leave(event) }.enable(target: code)
    rescue ArgumentError
      nil # The file has no methods.
    end

    def enter(event)
      call = Thread.current[:glomers_call]
      return call.depth += 1 if call

      callers = caller_locations.reject { |location| location.path == __FILE__ }.drop(1)
      kinds = callers.map { |location| @kinds[location.absolute_path] }
      return if kinds.first != :test || kinds.include?(:project)

      owner = event.self.is_a?(Module) ? event.self : event.defined_class
      name = [(owner.name unless owner == Object), event.method_id].compact.join(".").gsub("::", ".").gsub(/[^\w.]/, "")
      ends = open("CALL /#{name}") if @instant_calls[name] < MAX_INSTANT_CALLS
      Thread.current[:glomers_call] = Call.new(name, ends, now, 1)
    end

    # Ruby does not say whether a method ends by an exception. Such a method returns nil.
    def leave(event)
      call = Thread.current[:glomers_call]
      return unless call && (call.depth -= 1).zero?

      @instant_calls[call.name] += now - call.start < INSTANT_SECONDS ? 1 : -Float::INFINITY
      error = call.error if event.return_value.nil?
      error ? finish(call, 500, describe(error)) : finish(call, 200)
    end

    def now
      CLOCK.call(Process::CLOCK_MONOTONIC)
    end

    def describe(error)
      [error, error.cause].compact.map { |each| "#{each.class}: #{each.message.scrub.split.join(' ')}" }.join("\n")
    end

    # All marks share a port.
    def open(request)
      client, server = LOCK.synchronize do
        @listener ||= TCPServer.new("127.0.0.1", 0)
        [CONNECT.call("127.0.0.1", @listener.addr[1]), @listener.accept]
      end
      client.write("#{request} HTTP/1.1\r\nGlomers-Mark: 1\r\n\r\n")
      server.recv(65_536)
      [client, server]
    end

    def finish(call, status, text = "")
      Thread.current[:glomers_call] = nil
      client, server = call.ends
      return unless client

      server.write("HTTP/1.1 #{status} \r\nContent-Length: #{text.bytesize}\r\n\r\n#{text}")
      client.recv(65_536)
    ensure
      call.ends&.each(&:close)
    end
  end
end

GlomersMarks.install if ENV.key?("GLOMERS_TEST_CODE")
