CREATE TABLE products (
  sku   text PRIMARY KEY,
  cents integer NOT NULL,
  stock integer NOT NULL CHECK (stock >= 0)
);

CREATE TABLE orders (
  id             text PRIMARY KEY DEFAULT gen_random_uuid(), -- the key of its charge and of its receipt
  customer       text NOT NULL,
  request_key    text NOT NULL,
  sku            text NOT NULL REFERENCES products,
  quantity       integer NOT NULL CHECK (quantity > 0),
  payment_method text NOT NULL,
  cents          integer NOT NULL,
  status         text NOT NULL DEFAULT 'pending' CHECK (status IN ('pending', 'paid', 'declined', 'sold_out')),
  payment_intent text, -- NULL for a paid order if an operator resolved its charge without the id
  created_at     timestamptz NOT NULL DEFAULT now(),
  due_at         timestamptz DEFAULT now() + interval '5 seconds', -- the next sweep; NULL when no work is left
  UNIQUE (customer, request_key)
);

CREATE INDEX ON orders (due_at) WHERE due_at IS NOT NULL;
