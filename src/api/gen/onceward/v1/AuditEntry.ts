// Original file: proto/onceward/v1/admin.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';

export interface AuditEntry {
  'id'?: (string);
  'at'?: (_google_protobuf_Timestamp | null);
  'namespace'?: (string);
  'action'?: (string);
  'outcome'?: (string);
  'actor'?: (string);
  'credential'?: (string);
  'reason'?: (string);
  'operation'?: (string);
  'stream'?: (string);
  'key'?: (string);
  'resource'?: (string);
  'details'?: ({[key: string]: string});
  'runId'?: (string);
}

export interface AuditEntry__Output {
  'id': (string);
  'at': (_google_protobuf_Timestamp__Output | null);
  'namespace': (string);
  'action': (string);
  'outcome': (string);
  'actor': (string);
  'credential': (string);
  'reason': (string);
  'operation': (string);
  'stream': (string);
  'key': (string);
  'resource': (string);
  'details': ({[key: string]: string});
  'runId': (string);
}
