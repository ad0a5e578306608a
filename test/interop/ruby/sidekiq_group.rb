# Submits Sidekiq jobs to the server at REDIS_URL until it is killed. The sidekiq command runs them. Both print the
# number of each job whose submission was acknowledged, or that they have run.
require 'sidekiq'

$stdout.sync = true
Sidekiq.logger = Logger.new($stderr, level: :warn)

class Print
  include Sidekiq::Worker

  def perform(number)
    $stdout.write("#{number}\n")
  end
end

if $PROGRAM_NAME == __FILE__
  0.step do |number|
    Print.perform_async(number)
    puts number
  rescue Redis::BaseError => e
    warn e.inspect
  ensure
    sleep 0.01
  end
end
