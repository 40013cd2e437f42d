# frozen_string_literal: true

# Stands for your application.

def charge(order, token)
  puts "charged #{order} with token #{token}"
end

def ship(order, token)
  puts "shipped #{order} with token #{token}"
end
