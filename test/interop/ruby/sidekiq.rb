# Tests Sidekiq against the server on the given port. The sidekiq command runs the jobs below, including scheduled jobs,
# which a Lua script takes from a sorted set.
require 'sidekiq'

url = "redis://127.0.0.1:#{ENV['PORT'] || ARGV[0]}/0"
Sidekiq.configure_client { |config| config.redis = { url: url } }
Sidekiq.configure_server do |config|
  config.redis = { url: url }
  config.options[:poll_interval_average] = 0.1 # seconds
end

class Count
  include Sidekiq::Worker

  def perform(name)
    Sidekiq.redis { |redis| redis.hincrby('done', name, 1) }
  end
end

if $PROGRAM_NAME == __FILE__
  40.times { |i| Count.perform_async("now #{i % 4}") }
  10.times { Count.perform_in(0.3, 'later') }
  wanted = { 'now 0' => '10', 'now 1' => '10', 'now 2' => '10', 'now 3' => '10', 'later' => '10' }

  sidekiq = spawn({ 'PORT' => ARGV[0] }, 'sidekiq', '-r', File.expand_path(__FILE__), '-c', '4', out: File::NULL)
  done = {}
  600.times do
    done = Sidekiq.redis { |redis| redis.hgetall('done') }
    break if done == wanted
    sleep 0.1
  end
  Process.kill('TERM', sidekiq)
  Process.wait(sidekiq)
  abort "jobs done: #{done}" unless done == wanted
end
