# frozen_string_literal: true

require 'json'
require_relative 'once'

receipt = Once.run('charge', 'user-7:payment-21', '100 cents', namespace: 'payments') do
  puts 'charging' # call the provider here
  JSON.generate(cents: 100)
end
puts receipt
