// Original file: proto/onceward/v1/inbox.proto

import type { Long } from '@grpc/proto-loader';

export interface SequenceRange {
  'from'?: (number | string | Long);
  'to'?: (number | string | Long);
}

export interface SequenceRange__Output {
  'from': (string);
  'to': (string);
}
