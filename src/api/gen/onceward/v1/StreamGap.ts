// Original file: proto/onceward/v1/inbox.proto

import type { SequenceRange as _onceward_v1_SequenceRange, SequenceRange__Output as _onceward_v1_SequenceRange__Output } from '../../onceward/v1/SequenceRange.ts';
import type { Long } from '@grpc/proto-loader';

export interface StreamGap {
  'stream'?: (string);
  'missing'?: (_onceward_v1_SequenceRange)[];
  'dead'?: (number | string | Long)[];
  'recordStream'?: (string);
  'last'?: (number | string | Long);
  '_last'?: "last";
}

export interface StreamGap__Output {
  'stream': (string);
  'missing': (_onceward_v1_SequenceRange__Output)[];
  'dead': (string)[];
  'recordStream': (string);
  'last'?: (string);
  '_last'?: "last";
}
