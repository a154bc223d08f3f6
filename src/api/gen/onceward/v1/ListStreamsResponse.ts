// Original file: proto/onceward/v1/sequence.proto

import type { BlockedStream as _onceward_v1_BlockedStream, BlockedStream__Output as _onceward_v1_BlockedStream__Output } from '../../onceward/v1/BlockedStream.ts';

export interface ListStreamsResponse {
  'streams'?: (_onceward_v1_BlockedStream)[];
  'nextPageToken'?: (string);
}

export interface ListStreamsResponse__Output {
  'streams': (_onceward_v1_BlockedStream__Output)[];
  'nextPageToken': (string);
}
