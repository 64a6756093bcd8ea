# SPDX-License-Identifier: Apache-2.0
# sidekiq_jobs.rb PORT: see ../frameworks.py. The worker loads this file, too. For Debian's ruby-sidekiq.
require "sidekiq"

PARALLEL = 4
Redis.silence_deprecations = true # otherwise there is one at each call
Sidekiq.configure_server { |config| config.logger.level = Logger::ERROR }

class Empty
  include Sidekiq::Job

  # Each finished job adds a byte to this file.
  def perform(notes)
    File.write(notes, ".", mode: "a")
  end
end

if $PROGRAM_NAME == __FILE__
  ENV["REDIS_URL"] = "redis://127.0.0.1:#{ARGV[0]}/0"
  notes = File.expand_path("notes-#{ARGV[0]}")
  $stdout.sync = true
  spawn("sidekiq", "-r", File.realpath(__FILE__), "-c", PARALLEL.to_s, in: File::NULL, out: $stderr)
  $stdin.each_line do |line|
    jobs = line.to_i
    File.write(notes, "")
    began = Process.clock_gettime(Process::CLOCK_MONOTONIC)
    (1..PARALLEL).map { |first| Thread.new { first.step(jobs, PARALLEL) { Empty.perform_async(notes) } } }
                 .each(&:join)
    sleep 0.002 while File.size(notes) < jobs
    puts Process.clock_gettime(Process::CLOCK_MONOTONIC) - began
  end
end
