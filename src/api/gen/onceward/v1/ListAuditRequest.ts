// Original file: proto/onceward/v1/admin.proto

import type { Long } from '@grpc/proto-loader';

export interface ListAuditRequest {
  'namespace'?: (string);
  'action'?: (string);
  'actor'?: (string);
  'subject'?: (string);
  'newerThanMs'?: (number | string | Long);
  'pageSize'?: (number);
  'pageToken'?: (string);
}

export interface ListAuditRequest__Output {
  'namespace': (string);
  'action': (string);
  'actor': (string);
  'subject': (string);
  'newerThanMs': (string);
  'pageSize': (number);
  'pageToken': (string);
}
