// Original file: proto/onceward/v1/inbox.proto

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from '../../google/protobuf/Timestamp.ts';
import type { Long } from '@grpc/proto-loader';

export interface InboxSource {
  'source'?: (string);
  'backlogBytes'?: (number | string | Long);
  'backlogBytesMax'?: (number | string | Long);
  'backlogEntries'?: (number | string | Long);
  'backlogEntriesMax'?: (number | string | Long);
  'keptBytes'?: (number | string | Long);
  'oldestKeptAt'?: (_google_protobuf_Timestamp | null);
  'shortage'?: (string);
}

export interface InboxSource__Output {
  'source': (string);
  'backlogBytes': (string);
  'backlogBytesMax': (string);
  'backlogEntries': (string);
  'backlogEntriesMax': (string);
  'keptBytes': (string);
  'oldestKeptAt': (_google_protobuf_Timestamp__Output | null);
  'shortage': (string);
}
