# The producer. The sidekiq command loads this file to run the jobs.
require 'sidekiq'

$stdout.sync = true
Sidekiq.default_configuration.logger = Sidekiq::Logger.new($stderr, level: :warn)

class Print
  include Sidekiq::Job

  def perform(name)
    $stdout.write("#{name}\n")
  end
end

if $PROGRAM_NAME == __FILE__
  $stdin.each_line(chomp: true) do |name|
    Print.perform_async(name)
    puts name
  end
end
