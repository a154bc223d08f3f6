# frozen_string_literal: true

require 'securerandom'
require 'onceward/v1/idempotency_services_pb'

# Runs an effect at most once per key, through generated stubs. See docs/calling.md.
module Once
  # The block did not run, and there is no result. The message is the outcome, such as IN_PROGRESS or FAILED.
  class NotRun < StandardError; end

  V1 = Onceward::V1
  STUB = V1::IdempotencyService::Stub.new(
    ENV.fetch('ONCEWARD_ADDRESS', '127.0.0.1:7600'), :this_channel_is_insecure,
    timeout: 8, channel_args: { 'grpc.max_reconnect_backoff_ms' => 1000, 'grpc.keepalive_time_ms' => 20_000 }
  )
  METADATA = ENV['ONCEWARD_TOKEN'].to_s.empty? ? {} : { 'authorization' => "Bearer #{ENV.fetch('ONCEWARD_TOKEN')}" }
  REJECTIONS = [GRPC::InvalidArgument, GRPC::Unauthenticated, GRPC::PermissionDenied].freeze
  RETRY_SECONDS = 30
  RESULT_BYTES_MAX = 256 * 1024

  # Returns the block's string, now or from an earlier call. Put the user's id into the key. Return a decline as a
  # result: if the block raises, the key is held for an operator. lease_ms must outlast the block and Begin's retries.
  # Give each service its own namespace, and never change it. A W3C traceparent continues the caller's trace.
  def self.run(operation, key, request, namespace: 'default', traceparent: nil, lease_ms: 300_000)
    address = { namespace:, operation:, key: }
    metadata = metadata_with(traceparent)
    begun = rpc(:begin, V1::BeginRequest.new(address:, fingerprint: { payload: request.b }, lapse_policy: :HOLD,
                                             attempt_id: SecureRandom.hex(16), lease_ms:, wait_ms: 5000), metadata)
    return replay(begun.record) if begun.outcome == :REPLAY
    raise NotRun, begun.outcome.to_s unless begun.outcome == :STARTED

    body = yield
    complete(address, begun.attempt.fencing_token, body, metadata)
    body
  end

  # Drops a malformed traceparent, for which gRPC could reject the call.
  private_class_method def self.metadata_with(traceparent)
    traceparent&.b&.match?(/\A[\h-]{55}\z/) ? METADATA.merge('traceparent' => traceparent) : METADATA
  end

  private_class_method def self.replay(record)
    raise NotRun, 'FAILED' unless record.state == :SUCCEEDED
    raise NotRun, 'RESULT_GONE' if record.result_omitted

    String.new(record.result&.body || '', encoding: 'UTF-8')
  end

  private_class_method def self.complete(address, fencing_token, body, metadata)
    result = body.bytesize > RESULT_BYTES_MAX ? { body_size: body.bytesize } : { body: body.b }
    request = V1::CompleteRequest.new(address:, fencing_token:, kind: :SUCCEEDED, result:)
    outcome = rpc(:complete, request, metadata).outcome
    warn "onceward: the result was not stored: #{outcome}" unless %i[STORED ALREADY_STORED].include?(outcome)
  end

  # Sends the same request until the sidecar responds.
  private_class_method def self.rpc(name, request, metadata, give_up_at = Time.now + RETRY_SECONDS)
    STUB.public_send(name, request, metadata:)
  rescue *REJECTIONS
    raise
  rescue GRPC::BadStatus
    raise if Time.now > give_up_at

    sleep rand(0.1..0.5)
    retry
  end
end
