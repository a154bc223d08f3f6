// Original file: proto/onceward/v1/inbox.proto

import type { Long } from '@grpc/proto-loader';

export interface RedriveRequest {
  'namespace'?: (string);
  'source'?: (string);
  'target'?: (string);
  'stream'?: (string);
  'key'?: (string);
  'fromMs'?: (number | string | Long);
  'toMs'?: (number | string | Long);
  'pageSize'?: (number);
  'pageToken'?: (string);
  'reason'?: (string);
  'actor'?: (string);
  'dryRun'?: (boolean);
}

export interface RedriveRequest__Output {
  'namespace': (string);
  'source': (string);
  'target': (string);
  'stream': (string);
  'key': (string);
  'fromMs': (string);
  'toMs': (string);
  'pageSize': (number);
  'pageToken': (string);
  'reason': (string);
  'actor': (string);
  'dryRun': (boolean);
}
