// Original file: proto/onceward/v1/inbox.proto

import type { Long } from '@grpc/proto-loader';

export interface InboxQueue {
  'source'?: (string);
  'target'?: (string);
  'waiting'?: (number | string | Long);
  'parked'?: (number | string | Long);
  'dead'?: (number | string | Long);
  'configured'?: (boolean);
  'breakerOpen'?: (boolean);
  'paused'?: (boolean);
  'lagMs'?: (number | string | Long);
  'lastError'?: (string);
  '_lagMs'?: "lagMs";
}

export interface InboxQueue__Output {
  'source': (string);
  'target': (string);
  'waiting': (string);
  'parked': (string);
  'dead': (string);
  'configured': (boolean);
  'breakerOpen': (boolean);
  'paused': (boolean);
  'lagMs'?: (string);
  'lastError': (string);
  '_lagMs'?: "lagMs";
}
