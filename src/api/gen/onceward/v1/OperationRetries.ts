// Original file: proto/onceward/v1/admin.proto

import type { Long } from '@grpc/proto-loader';

export interface OperationRetries {
  'namespace'?: (string);
  'operation'?: (string);
  'begins'?: (number | string | Long);
  'starts'?: (number | string | Long);
  'replays'?: (number | string | Long);
  'duplicates'?: (number | string | Long);
  'retriesSucceeded'?: (number | string | Long);
  'retriesFailed'?: (number | string | Long);
  'delayCounts'?: (number | string | Long)[];
  'warning'?: (string);
  'learned'?: (boolean);
}

export interface OperationRetries__Output {
  'namespace': (string);
  'operation': (string);
  'begins': (string);
  'starts': (string);
  'replays': (string);
  'duplicates': (string);
  'retriesSucceeded': (string);
  'retriesFailed': (string);
  'delayCounts': (string)[];
  'warning': (string);
  'learned': (boolean);
}
