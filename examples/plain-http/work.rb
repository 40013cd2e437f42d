# frozen_string_literal: true

# Stands for your application's database writes, which check the token.

def reserve(order, token)
  puts "reserved the stock for #{order.dump} with token #{token}"
end

def mark_paid(order, token)
  puts "marked #{order.dump} as paid with token #{token}"
end
