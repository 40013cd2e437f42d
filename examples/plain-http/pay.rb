# frozen_string_literal: true

# Updates an order in two steps while holding its key: ruby pay.rb ORDER
require 'json'
require 'net/http'
require 'timeout'
require_relative 'work'

# A held key. Use it in one thread.
class Lease
  class Error < StandardError; end

  SIDECAR = URI(ENV.fetch('HOLDFAST_URL'))

  # Waits for the key, yields its lease, and releases it. Raises an error if it does not get the key.
  def self.hold(lock, key)
    # This request has no timeout, because taking over from a dead holder can take longer than the wait.
    acquired = post("/v1/locks/#{lock}/acquire", { keys: [key.to_s], wait: '10s' }, seconds: nil)
    lease = new("/v1/leases/#{acquired['leaseId']}", acquired['fencingTokens'].values.first)
    yield lease
  ensure
    lease&.release
  end

  def self.post(path, body = {}, seconds: 5)
    response = Net::HTTP.start(SIDECAR.host, SIDECAR.port, nil, read_timeout: seconds) do |http| # nil: no proxy
      http.post(path, JSON.generate(body), 'Content-Type' => 'application/json')
    end
    raise Error, response.body unless response.is_a?(Net::HTTPSuccess)

    JSON.parse(response.body || '{}')
  end

  def initialize(path, token)
    @path = path
    @token = token
  end

  # Renews the lease, and yields the fencing token. Interrupts the block before the validity ends.
  def step
    deadline = now + (Lease.post("#{@path}/renew")['validForMs'] / 1000.0)
    seconds = deadline - now - 0.5
    raise Error, 'too little of the lease is left' unless seconds.positive?

    result = Timeout.timeout(seconds) { yield @token } # Without an error class, no rescue in the block catches it.
    raise Error, 'the step outlasted the lease' if now > deadline

    result
  end

  def release
    Lease.post("#{@path}/release")
  rescue StandardError => e
    warn "the release failed, so the lease will expire: #{e.message}"
  end

  private

  def now
    Process.clock_gettime(Process::CLOCK_MONOTONIC)
  end
end

order = ARGV.fetch(0)
Lease.hold('orders', order) do |lease|
  trap('TERM') { warn 'finishing the order before the shutdown' }
  lease.step { |token| reserve(order, token) }
  lease.step { |token| mark_paid(order, token) }
end
