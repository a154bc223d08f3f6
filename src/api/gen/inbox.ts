import type * as grpc from '@grpc/grpc-js';
import type { MessageTypeDefinition } from '@grpc/proto-loader';

import type { Timestamp as _google_protobuf_Timestamp, Timestamp__Output as _google_protobuf_Timestamp__Output } from './google/protobuf/Timestamp.ts';
import type { Attempt as _onceward_v1_Attempt, Attempt__Output as _onceward_v1_Attempt__Output } from './onceward/v1/Attempt.ts';
import type { Checkpoint as _onceward_v1_Checkpoint, Checkpoint__Output as _onceward_v1_Checkpoint__Output } from './onceward/v1/Checkpoint.ts';
import type { Delivery as _onceward_v1_Delivery, Delivery__Output as _onceward_v1_Delivery__Output } from './onceward/v1/Delivery.ts';
import type { DeliveryAttempt as _onceward_v1_DeliveryAttempt, DeliveryAttempt__Output as _onceward_v1_DeliveryAttempt__Output } from './onceward/v1/DeliveryAttempt.ts';
import type { DiscardRequest as _onceward_v1_DiscardRequest, DiscardRequest__Output as _onceward_v1_DiscardRequest__Output } from './onceward/v1/DiscardRequest.ts';
import type { DiscardResponse as _onceward_v1_DiscardResponse, DiscardResponse__Output as _onceward_v1_DiscardResponse__Output } from './onceward/v1/DiscardResponse.ts';
import type { EndedAttempt as _onceward_v1_EndedAttempt, EndedAttempt__Output as _onceward_v1_EndedAttempt__Output } from './onceward/v1/EndedAttempt.ts';
import type { EnqueueRequest as _onceward_v1_EnqueueRequest, EnqueueRequest__Output as _onceward_v1_EnqueueRequest__Output } from './onceward/v1/EnqueueRequest.ts';
import type { EnqueueResponse as _onceward_v1_EnqueueResponse, EnqueueResponse__Output as _onceward_v1_EnqueueResponse__Output } from './onceward/v1/EnqueueResponse.ts';
import type { EventHeader as _onceward_v1_EventHeader, EventHeader__Output as _onceward_v1_EventHeader__Output } from './onceward/v1/EventHeader.ts';
import type { Fingerprint as _onceward_v1_Fingerprint, Fingerprint__Output as _onceward_v1_Fingerprint__Output } from './onceward/v1/Fingerprint.ts';
import type { GetEventRequest as _onceward_v1_GetEventRequest, GetEventRequest__Output as _onceward_v1_GetEventRequest__Output } from './onceward/v1/GetEventRequest.ts';
import type { GetEventResponse as _onceward_v1_GetEventResponse, GetEventResponse__Output as _onceward_v1_GetEventResponse__Output } from './onceward/v1/GetEventResponse.ts';
import type { InboxQueue as _onceward_v1_InboxQueue, InboxQueue__Output as _onceward_v1_InboxQueue__Output } from './onceward/v1/InboxQueue.ts';
import type { InboxServiceClient as _onceward_v1_InboxServiceClient, InboxServiceDefinition as _onceward_v1_InboxServiceDefinition } from './onceward/v1/InboxService.ts';
import type { InboxSource as _onceward_v1_InboxSource, InboxSource__Output as _onceward_v1_InboxSource__Output } from './onceward/v1/InboxSource.ts';
import type { ListDeliveriesRequest as _onceward_v1_ListDeliveriesRequest, ListDeliveriesRequest__Output as _onceward_v1_ListDeliveriesRequest__Output } from './onceward/v1/ListDeliveriesRequest.ts';
import type { ListDeliveriesResponse as _onceward_v1_ListDeliveriesResponse, ListDeliveriesResponse__Output as _onceward_v1_ListDeliveriesResponse__Output } from './onceward/v1/ListDeliveriesResponse.ts';
import type { ListGapsRequest as _onceward_v1_ListGapsRequest, ListGapsRequest__Output as _onceward_v1_ListGapsRequest__Output } from './onceward/v1/ListGapsRequest.ts';
import type { ListGapsResponse as _onceward_v1_ListGapsResponse, ListGapsResponse__Output as _onceward_v1_ListGapsResponse__Output } from './onceward/v1/ListGapsResponse.ts';
import type { ListQueuesRequest as _onceward_v1_ListQueuesRequest, ListQueuesRequest__Output as _onceward_v1_ListQueuesRequest__Output } from './onceward/v1/ListQueuesRequest.ts';
import type { ListQueuesResponse as _onceward_v1_ListQueuesResponse, ListQueuesResponse__Output as _onceward_v1_ListQueuesResponse__Output } from './onceward/v1/ListQueuesResponse.ts';
import type { Ordering as _onceward_v1_Ordering, Ordering__Output as _onceward_v1_Ordering__Output } from './onceward/v1/Ordering.ts';
import type { PauseQueueRequest as _onceward_v1_PauseQueueRequest, PauseQueueRequest__Output as _onceward_v1_PauseQueueRequest__Output } from './onceward/v1/PauseQueueRequest.ts';
import type { PauseQueueResponse as _onceward_v1_PauseQueueResponse, PauseQueueResponse__Output as _onceward_v1_PauseQueueResponse__Output } from './onceward/v1/PauseQueueResponse.ts';
import type { Record as _onceward_v1_Record, Record__Output as _onceward_v1_Record__Output } from './onceward/v1/Record.ts';
import type { RecordAddress as _onceward_v1_RecordAddress, RecordAddress__Output as _onceward_v1_RecordAddress__Output } from './onceward/v1/RecordAddress.ts';
import type { RedriveRequest as _onceward_v1_RedriveRequest, RedriveRequest__Output as _onceward_v1_RedriveRequest__Output } from './onceward/v1/RedriveRequest.ts';
import type { RedriveResponse as _onceward_v1_RedriveResponse, RedriveResponse__Output as _onceward_v1_RedriveResponse__Output } from './onceward/v1/RedriveResponse.ts';
import type { ReplayRequest as _onceward_v1_ReplayRequest, ReplayRequest__Output as _onceward_v1_ReplayRequest__Output } from './onceward/v1/ReplayRequest.ts';
import type { ReplayResponse as _onceward_v1_ReplayResponse, ReplayResponse__Output as _onceward_v1_ReplayResponse__Output } from './onceward/v1/ReplayResponse.ts';
import type { Result as _onceward_v1_Result, Result__Output as _onceward_v1_Result__Output } from './onceward/v1/Result.ts';
import type { ResumeQueueRequest as _onceward_v1_ResumeQueueRequest, ResumeQueueRequest__Output as _onceward_v1_ResumeQueueRequest__Output } from './onceward/v1/ResumeQueueRequest.ts';
import type { ResumeQueueResponse as _onceward_v1_ResumeQueueResponse, ResumeQueueResponse__Output as _onceward_v1_ResumeQueueResponse__Output } from './onceward/v1/ResumeQueueResponse.ts';
import type { SequenceRange as _onceward_v1_SequenceRange, SequenceRange__Output as _onceward_v1_SequenceRange__Output } from './onceward/v1/SequenceRange.ts';
import type { StoredEvent as _onceward_v1_StoredEvent, StoredEvent__Output as _onceward_v1_StoredEvent__Output } from './onceward/v1/StoredEvent.ts';
import type { StreamGap as _onceward_v1_StreamGap, StreamGap__Output as _onceward_v1_StreamGap__Output } from './onceward/v1/StreamGap.ts';
import type { TargetRecord as _onceward_v1_TargetRecord, TargetRecord__Output as _onceward_v1_TargetRecord__Output } from './onceward/v1/TargetRecord.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  google: {
    protobuf: {
      Timestamp: MessageTypeDefinition<_google_protobuf_Timestamp, _google_protobuf_Timestamp__Output>
    }
  }
  onceward: {
    v1: {
      Attempt: MessageTypeDefinition<_onceward_v1_Attempt, _onceward_v1_Attempt__Output>
      Checkpoint: MessageTypeDefinition<_onceward_v1_Checkpoint, _onceward_v1_Checkpoint__Output>
      Delivery: MessageTypeDefinition<_onceward_v1_Delivery, _onceward_v1_Delivery__Output>
      DeliveryAttempt: MessageTypeDefinition<_onceward_v1_DeliveryAttempt, _onceward_v1_DeliveryAttempt__Output>
      DiscardRequest: MessageTypeDefinition<_onceward_v1_DiscardRequest, _onceward_v1_DiscardRequest__Output>
      DiscardResponse: MessageTypeDefinition<_onceward_v1_DiscardResponse, _onceward_v1_DiscardResponse__Output>
      EndedAttempt: MessageTypeDefinition<_onceward_v1_EndedAttempt, _onceward_v1_EndedAttempt__Output>
      EnqueueRequest: MessageTypeDefinition<_onceward_v1_EnqueueRequest, _onceward_v1_EnqueueRequest__Output>
      EnqueueResponse: MessageTypeDefinition<_onceward_v1_EnqueueResponse, _onceward_v1_EnqueueResponse__Output>
      EventHeader: MessageTypeDefinition<_onceward_v1_EventHeader, _onceward_v1_EventHeader__Output>
      Fingerprint: MessageTypeDefinition<_onceward_v1_Fingerprint, _onceward_v1_Fingerprint__Output>
      GetEventRequest: MessageTypeDefinition<_onceward_v1_GetEventRequest, _onceward_v1_GetEventRequest__Output>
      GetEventResponse: MessageTypeDefinition<_onceward_v1_GetEventResponse, _onceward_v1_GetEventResponse__Output>
      InboxQueue: MessageTypeDefinition<_onceward_v1_InboxQueue, _onceward_v1_InboxQueue__Output>
      InboxService: SubtypeConstructor<typeof grpc.Client, _onceward_v1_InboxServiceClient> & { service: _onceward_v1_InboxServiceDefinition }
      InboxSource: MessageTypeDefinition<_onceward_v1_InboxSource, _onceward_v1_InboxSource__Output>
      ListDeliveriesRequest: MessageTypeDefinition<_onceward_v1_ListDeliveriesRequest, _onceward_v1_ListDeliveriesRequest__Output>
      ListDeliveriesResponse: MessageTypeDefinition<_onceward_v1_ListDeliveriesResponse, _onceward_v1_ListDeliveriesResponse__Output>
      ListGapsRequest: MessageTypeDefinition<_onceward_v1_ListGapsRequest, _onceward_v1_ListGapsRequest__Output>
      ListGapsResponse: MessageTypeDefinition<_onceward_v1_ListGapsResponse, _onceward_v1_ListGapsResponse__Output>
      ListQueuesRequest: MessageTypeDefinition<_onceward_v1_ListQueuesRequest, _onceward_v1_ListQueuesRequest__Output>
      ListQueuesResponse: MessageTypeDefinition<_onceward_v1_ListQueuesResponse, _onceward_v1_ListQueuesResponse__Output>
      Ordering: MessageTypeDefinition<_onceward_v1_Ordering, _onceward_v1_Ordering__Output>
      PauseQueueRequest: MessageTypeDefinition<_onceward_v1_PauseQueueRequest, _onceward_v1_PauseQueueRequest__Output>
      PauseQueueResponse: MessageTypeDefinition<_onceward_v1_PauseQueueResponse, _onceward_v1_PauseQueueResponse__Output>
      Record: MessageTypeDefinition<_onceward_v1_Record, _onceward_v1_Record__Output>
      RecordAddress: MessageTypeDefinition<_onceward_v1_RecordAddress, _onceward_v1_RecordAddress__Output>
      RedriveRequest: MessageTypeDefinition<_onceward_v1_RedriveRequest, _onceward_v1_RedriveRequest__Output>
      RedriveResponse: MessageTypeDefinition<_onceward_v1_RedriveResponse, _onceward_v1_RedriveResponse__Output>
      ReplayRequest: MessageTypeDefinition<_onceward_v1_ReplayRequest, _onceward_v1_ReplayRequest__Output>
      ReplayResponse: MessageTypeDefinition<_onceward_v1_ReplayResponse, _onceward_v1_ReplayResponse__Output>
      Result: MessageTypeDefinition<_onceward_v1_Result, _onceward_v1_Result__Output>
      ResumeQueueRequest: MessageTypeDefinition<_onceward_v1_ResumeQueueRequest, _onceward_v1_ResumeQueueRequest__Output>
      ResumeQueueResponse: MessageTypeDefinition<_onceward_v1_ResumeQueueResponse, _onceward_v1_ResumeQueueResponse__Output>
      SequenceRange: MessageTypeDefinition<_onceward_v1_SequenceRange, _onceward_v1_SequenceRange__Output>
      StoredEvent: MessageTypeDefinition<_onceward_v1_StoredEvent, _onceward_v1_StoredEvent__Output>
      StreamGap: MessageTypeDefinition<_onceward_v1_StreamGap, _onceward_v1_StreamGap__Output>
      TargetRecord: MessageTypeDefinition<_onceward_v1_TargetRecord, _onceward_v1_TargetRecord__Output>
    }
  }
}

