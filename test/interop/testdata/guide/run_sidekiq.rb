# The producer. The sidekiq command loads this file to run the jobs.
require 'sidekiq'
require_relative 'config/initializers/sidekiq'

$stdout.sync = true
Sidekiq.logger = Logger.new($stderr, level: :warn)

class Print
  include Sidekiq::Worker

  def perform(name)
    $stdout.write("#{name}\n")
  end
end

if $PROGRAM_NAME == __FILE__
  $stdin.each_line(chomp: true) do |name|
    Print.perform_async(name)
    puts name
  rescue Redis::CommandError => e
    e.message.start_with?('MASTERDOWN') ? retry : raise
  rescue Redis::ConnectionError => e # a pipeline can still break, but the settings must outlast a failed reconnect
    e.backtrace_locations.map(&:base_label).include?('connect') ? raise : retry
  end
end
