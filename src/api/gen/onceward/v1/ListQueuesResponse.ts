// Original file: proto/onceward/v1/inbox.proto

import type { InboxQueue as _onceward_v1_InboxQueue, InboxQueue__Output as _onceward_v1_InboxQueue__Output } from '../../onceward/v1/InboxQueue.ts';
import type { InboxSource as _onceward_v1_InboxSource, InboxSource__Output as _onceward_v1_InboxSource__Output } from '../../onceward/v1/InboxSource.ts';

export interface ListQueuesResponse {
  'queues'?: (_onceward_v1_InboxQueue)[];
  'sources'?: (_onceward_v1_InboxSource)[];
}

export interface ListQueuesResponse__Output {
  'queues': (_onceward_v1_InboxQueue__Output)[];
  'sources': (_onceward_v1_InboxSource__Output)[];
}
