// Original file: proto/onceward/v1/inbox.proto

import type { Long } from '@grpc/proto-loader';

export interface EnqueueRequest {
  'namespace'?: (string);
  'topic'?: (string);
  'key'?: (string);
  'body'?: (Buffer | Uint8Array | string);
  'contentType'?: (string);
  'stream'?: (string);
  'sequence'?: (number | string | Long);
  '_sequence'?: "sequence";
}

export interface EnqueueRequest__Output {
  'namespace': (string);
  'topic': (string);
  'key': (string);
  'body': (Buffer);
  'contentType': (string);
  'stream': (string);
  'sequence'?: (string);
  '_sequence'?: "sequence";
}
