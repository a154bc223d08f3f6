# frozen_string_literal: true

# Calls examples/ruby/once.rb with a key, a request, an action for the effect and options as NAME=VALUE.
require_relative '../../examples/ruby/once'

key, request, action, *pairs = ARGV
options = pairs.to_h { |pair| pair.split('=') }.transform_keys(&:to_sym)
$stdout.sync = true
# A sidecar's restart can take longer on a busy machine.
Once.send(:remove_const, :RETRY_SECONDS)
Once::RETRY_SECONDS = 80
begin
  result = Once.run('charge', key, request, lease_ms: action == 'crash' ? 100 : 600_000, **options) do
    puts 'effect'
    Process.kill('KILL', Process.pid) if action == 'crash'
    $stdin.read if action == 'pause'
    action == 'large' ? 'x' * 300_000 : "paid #{Process.pid} €"
  end
  puts result[0, 40]
rescue Once::NotRun, GRPC::BadStatus => e
  puts e.is_a?(Once::NotRun) ? e.message : e.class
end
