// Original file: proto/onceward/v1/inbox.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { DiscardRequest as _onceward_v1_DiscardRequest, DiscardRequest__Output as _onceward_v1_DiscardRequest__Output } from '../../onceward/v1/DiscardRequest.ts';
import type { DiscardResponse as _onceward_v1_DiscardResponse, DiscardResponse__Output as _onceward_v1_DiscardResponse__Output } from '../../onceward/v1/DiscardResponse.ts';
import type { EnqueueRequest as _onceward_v1_EnqueueRequest, EnqueueRequest__Output as _onceward_v1_EnqueueRequest__Output } from '../../onceward/v1/EnqueueRequest.ts';
import type { EnqueueResponse as _onceward_v1_EnqueueResponse, EnqueueResponse__Output as _onceward_v1_EnqueueResponse__Output } from '../../onceward/v1/EnqueueResponse.ts';
import type { GetEventRequest as _onceward_v1_GetEventRequest, GetEventRequest__Output as _onceward_v1_GetEventRequest__Output } from '../../onceward/v1/GetEventRequest.ts';
import type { GetEventResponse as _onceward_v1_GetEventResponse, GetEventResponse__Output as _onceward_v1_GetEventResponse__Output } from '../../onceward/v1/GetEventResponse.ts';
import type { ListDeliveriesRequest as _onceward_v1_ListDeliveriesRequest, ListDeliveriesRequest__Output as _onceward_v1_ListDeliveriesRequest__Output } from '../../onceward/v1/ListDeliveriesRequest.ts';
import type { ListDeliveriesResponse as _onceward_v1_ListDeliveriesResponse, ListDeliveriesResponse__Output as _onceward_v1_ListDeliveriesResponse__Output } from '../../onceward/v1/ListDeliveriesResponse.ts';
import type { ListGapsRequest as _onceward_v1_ListGapsRequest, ListGapsRequest__Output as _onceward_v1_ListGapsRequest__Output } from '../../onceward/v1/ListGapsRequest.ts';
import type { ListGapsResponse as _onceward_v1_ListGapsResponse, ListGapsResponse__Output as _onceward_v1_ListGapsResponse__Output } from '../../onceward/v1/ListGapsResponse.ts';
import type { ListQueuesRequest as _onceward_v1_ListQueuesRequest, ListQueuesRequest__Output as _onceward_v1_ListQueuesRequest__Output } from '../../onceward/v1/ListQueuesRequest.ts';
import type { ListQueuesResponse as _onceward_v1_ListQueuesResponse, ListQueuesResponse__Output as _onceward_v1_ListQueuesResponse__Output } from '../../onceward/v1/ListQueuesResponse.ts';
import type { PauseQueueRequest as _onceward_v1_PauseQueueRequest, PauseQueueRequest__Output as _onceward_v1_PauseQueueRequest__Output } from '../../onceward/v1/PauseQueueRequest.ts';
import type { PauseQueueResponse as _onceward_v1_PauseQueueResponse, PauseQueueResponse__Output as _onceward_v1_PauseQueueResponse__Output } from '../../onceward/v1/PauseQueueResponse.ts';
import type { RedriveRequest as _onceward_v1_RedriveRequest, RedriveRequest__Output as _onceward_v1_RedriveRequest__Output } from '../../onceward/v1/RedriveRequest.ts';
import type { RedriveResponse as _onceward_v1_RedriveResponse, RedriveResponse__Output as _onceward_v1_RedriveResponse__Output } from '../../onceward/v1/RedriveResponse.ts';
import type { ReplayRequest as _onceward_v1_ReplayRequest, ReplayRequest__Output as _onceward_v1_ReplayRequest__Output } from '../../onceward/v1/ReplayRequest.ts';
import type { ReplayResponse as _onceward_v1_ReplayResponse, ReplayResponse__Output as _onceward_v1_ReplayResponse__Output } from '../../onceward/v1/ReplayResponse.ts';
import type { ResumeQueueRequest as _onceward_v1_ResumeQueueRequest, ResumeQueueRequest__Output as _onceward_v1_ResumeQueueRequest__Output } from '../../onceward/v1/ResumeQueueRequest.ts';
import type { ResumeQueueResponse as _onceward_v1_ResumeQueueResponse, ResumeQueueResponse__Output as _onceward_v1_ResumeQueueResponse__Output } from '../../onceward/v1/ResumeQueueResponse.ts';

export interface InboxServiceClient extends grpc.Client {
  Discard(argument: _onceward_v1_DiscardRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_DiscardResponse__Output>): grpc.ClientUnaryCall;
  Discard(argument: _onceward_v1_DiscardRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_DiscardResponse__Output>): grpc.ClientUnaryCall;
  Discard(argument: _onceward_v1_DiscardRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_DiscardResponse__Output>): grpc.ClientUnaryCall;
  Discard(argument: _onceward_v1_DiscardRequest, callback: grpc.requestCallback<_onceward_v1_DiscardResponse__Output>): grpc.ClientUnaryCall;
  discard(argument: _onceward_v1_DiscardRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_DiscardResponse__Output>): grpc.ClientUnaryCall;
  discard(argument: _onceward_v1_DiscardRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_DiscardResponse__Output>): grpc.ClientUnaryCall;
  discard(argument: _onceward_v1_DiscardRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_DiscardResponse__Output>): grpc.ClientUnaryCall;
  discard(argument: _onceward_v1_DiscardRequest, callback: grpc.requestCallback<_onceward_v1_DiscardResponse__Output>): grpc.ClientUnaryCall;
  
  Enqueue(argument: _onceward_v1_EnqueueRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EnqueueResponse__Output>): grpc.ClientUnaryCall;
  Enqueue(argument: _onceward_v1_EnqueueRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_EnqueueResponse__Output>): grpc.ClientUnaryCall;
  Enqueue(argument: _onceward_v1_EnqueueRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EnqueueResponse__Output>): grpc.ClientUnaryCall;
  Enqueue(argument: _onceward_v1_EnqueueRequest, callback: grpc.requestCallback<_onceward_v1_EnqueueResponse__Output>): grpc.ClientUnaryCall;
  enqueue(argument: _onceward_v1_EnqueueRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EnqueueResponse__Output>): grpc.ClientUnaryCall;
  enqueue(argument: _onceward_v1_EnqueueRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_EnqueueResponse__Output>): grpc.ClientUnaryCall;
  enqueue(argument: _onceward_v1_EnqueueRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_EnqueueResponse__Output>): grpc.ClientUnaryCall;
  enqueue(argument: _onceward_v1_EnqueueRequest, callback: grpc.requestCallback<_onceward_v1_EnqueueResponse__Output>): grpc.ClientUnaryCall;
  
  GetEvent(argument: _onceward_v1_GetEventRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetEventResponse__Output>): grpc.ClientUnaryCall;
  GetEvent(argument: _onceward_v1_GetEventRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GetEventResponse__Output>): grpc.ClientUnaryCall;
  GetEvent(argument: _onceward_v1_GetEventRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetEventResponse__Output>): grpc.ClientUnaryCall;
  GetEvent(argument: _onceward_v1_GetEventRequest, callback: grpc.requestCallback<_onceward_v1_GetEventResponse__Output>): grpc.ClientUnaryCall;
  getEvent(argument: _onceward_v1_GetEventRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetEventResponse__Output>): grpc.ClientUnaryCall;
  getEvent(argument: _onceward_v1_GetEventRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_GetEventResponse__Output>): grpc.ClientUnaryCall;
  getEvent(argument: _onceward_v1_GetEventRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_GetEventResponse__Output>): grpc.ClientUnaryCall;
  getEvent(argument: _onceward_v1_GetEventRequest, callback: grpc.requestCallback<_onceward_v1_GetEventResponse__Output>): grpc.ClientUnaryCall;
  
  ListDeliveries(argument: _onceward_v1_ListDeliveriesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListDeliveriesResponse__Output>): grpc.ClientUnaryCall;
  ListDeliveries(argument: _onceward_v1_ListDeliveriesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListDeliveriesResponse__Output>): grpc.ClientUnaryCall;
  ListDeliveries(argument: _onceward_v1_ListDeliveriesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListDeliveriesResponse__Output>): grpc.ClientUnaryCall;
  ListDeliveries(argument: _onceward_v1_ListDeliveriesRequest, callback: grpc.requestCallback<_onceward_v1_ListDeliveriesResponse__Output>): grpc.ClientUnaryCall;
  listDeliveries(argument: _onceward_v1_ListDeliveriesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListDeliveriesResponse__Output>): grpc.ClientUnaryCall;
  listDeliveries(argument: _onceward_v1_ListDeliveriesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListDeliveriesResponse__Output>): grpc.ClientUnaryCall;
  listDeliveries(argument: _onceward_v1_ListDeliveriesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListDeliveriesResponse__Output>): grpc.ClientUnaryCall;
  listDeliveries(argument: _onceward_v1_ListDeliveriesRequest, callback: grpc.requestCallback<_onceward_v1_ListDeliveriesResponse__Output>): grpc.ClientUnaryCall;
  
  ListGaps(argument: _onceward_v1_ListGapsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListGapsResponse__Output>): grpc.ClientUnaryCall;
  ListGaps(argument: _onceward_v1_ListGapsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListGapsResponse__Output>): grpc.ClientUnaryCall;
  ListGaps(argument: _onceward_v1_ListGapsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListGapsResponse__Output>): grpc.ClientUnaryCall;
  ListGaps(argument: _onceward_v1_ListGapsRequest, callback: grpc.requestCallback<_onceward_v1_ListGapsResponse__Output>): grpc.ClientUnaryCall;
  listGaps(argument: _onceward_v1_ListGapsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListGapsResponse__Output>): grpc.ClientUnaryCall;
  listGaps(argument: _onceward_v1_ListGapsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListGapsResponse__Output>): grpc.ClientUnaryCall;
  listGaps(argument: _onceward_v1_ListGapsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListGapsResponse__Output>): grpc.ClientUnaryCall;
  listGaps(argument: _onceward_v1_ListGapsRequest, callback: grpc.requestCallback<_onceward_v1_ListGapsResponse__Output>): grpc.ClientUnaryCall;
  
  ListQueues(argument: _onceward_v1_ListQueuesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListQueuesResponse__Output>): grpc.ClientUnaryCall;
  ListQueues(argument: _onceward_v1_ListQueuesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListQueuesResponse__Output>): grpc.ClientUnaryCall;
  ListQueues(argument: _onceward_v1_ListQueuesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListQueuesResponse__Output>): grpc.ClientUnaryCall;
  ListQueues(argument: _onceward_v1_ListQueuesRequest, callback: grpc.requestCallback<_onceward_v1_ListQueuesResponse__Output>): grpc.ClientUnaryCall;
  listQueues(argument: _onceward_v1_ListQueuesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListQueuesResponse__Output>): grpc.ClientUnaryCall;
  listQueues(argument: _onceward_v1_ListQueuesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ListQueuesResponse__Output>): grpc.ClientUnaryCall;
  listQueues(argument: _onceward_v1_ListQueuesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ListQueuesResponse__Output>): grpc.ClientUnaryCall;
  listQueues(argument: _onceward_v1_ListQueuesRequest, callback: grpc.requestCallback<_onceward_v1_ListQueuesResponse__Output>): grpc.ClientUnaryCall;
  
  PauseQueue(argument: _onceward_v1_PauseQueueRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_PauseQueueResponse__Output>): grpc.ClientUnaryCall;
  PauseQueue(argument: _onceward_v1_PauseQueueRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_PauseQueueResponse__Output>): grpc.ClientUnaryCall;
  PauseQueue(argument: _onceward_v1_PauseQueueRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_PauseQueueResponse__Output>): grpc.ClientUnaryCall;
  PauseQueue(argument: _onceward_v1_PauseQueueRequest, callback: grpc.requestCallback<_onceward_v1_PauseQueueResponse__Output>): grpc.ClientUnaryCall;
  pauseQueue(argument: _onceward_v1_PauseQueueRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_PauseQueueResponse__Output>): grpc.ClientUnaryCall;
  pauseQueue(argument: _onceward_v1_PauseQueueRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_PauseQueueResponse__Output>): grpc.ClientUnaryCall;
  pauseQueue(argument: _onceward_v1_PauseQueueRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_PauseQueueResponse__Output>): grpc.ClientUnaryCall;
  pauseQueue(argument: _onceward_v1_PauseQueueRequest, callback: grpc.requestCallback<_onceward_v1_PauseQueueResponse__Output>): grpc.ClientUnaryCall;
  
  Redrive(argument: _onceward_v1_RedriveRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_RedriveResponse__Output>): grpc.ClientUnaryCall;
  Redrive(argument: _onceward_v1_RedriveRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_RedriveResponse__Output>): grpc.ClientUnaryCall;
  Redrive(argument: _onceward_v1_RedriveRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_RedriveResponse__Output>): grpc.ClientUnaryCall;
  Redrive(argument: _onceward_v1_RedriveRequest, callback: grpc.requestCallback<_onceward_v1_RedriveResponse__Output>): grpc.ClientUnaryCall;
  redrive(argument: _onceward_v1_RedriveRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_RedriveResponse__Output>): grpc.ClientUnaryCall;
  redrive(argument: _onceward_v1_RedriveRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_RedriveResponse__Output>): grpc.ClientUnaryCall;
  redrive(argument: _onceward_v1_RedriveRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_RedriveResponse__Output>): grpc.ClientUnaryCall;
  redrive(argument: _onceward_v1_RedriveRequest, callback: grpc.requestCallback<_onceward_v1_RedriveResponse__Output>): grpc.ClientUnaryCall;
  
  Replay(argument: _onceward_v1_ReplayRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ReplayResponse__Output>): grpc.ClientUnaryCall;
  Replay(argument: _onceward_v1_ReplayRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ReplayResponse__Output>): grpc.ClientUnaryCall;
  Replay(argument: _onceward_v1_ReplayRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ReplayResponse__Output>): grpc.ClientUnaryCall;
  Replay(argument: _onceward_v1_ReplayRequest, callback: grpc.requestCallback<_onceward_v1_ReplayResponse__Output>): grpc.ClientUnaryCall;
  replay(argument: _onceward_v1_ReplayRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ReplayResponse__Output>): grpc.ClientUnaryCall;
  replay(argument: _onceward_v1_ReplayRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ReplayResponse__Output>): grpc.ClientUnaryCall;
  replay(argument: _onceward_v1_ReplayRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ReplayResponse__Output>): grpc.ClientUnaryCall;
  replay(argument: _onceward_v1_ReplayRequest, callback: grpc.requestCallback<_onceward_v1_ReplayResponse__Output>): grpc.ClientUnaryCall;
  
  ResumeQueue(argument: _onceward_v1_ResumeQueueRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ResumeQueueResponse__Output>): grpc.ClientUnaryCall;
  ResumeQueue(argument: _onceward_v1_ResumeQueueRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ResumeQueueResponse__Output>): grpc.ClientUnaryCall;
  ResumeQueue(argument: _onceward_v1_ResumeQueueRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ResumeQueueResponse__Output>): grpc.ClientUnaryCall;
  ResumeQueue(argument: _onceward_v1_ResumeQueueRequest, callback: grpc.requestCallback<_onceward_v1_ResumeQueueResponse__Output>): grpc.ClientUnaryCall;
  resumeQueue(argument: _onceward_v1_ResumeQueueRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ResumeQueueResponse__Output>): grpc.ClientUnaryCall;
  resumeQueue(argument: _onceward_v1_ResumeQueueRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_onceward_v1_ResumeQueueResponse__Output>): grpc.ClientUnaryCall;
  resumeQueue(argument: _onceward_v1_ResumeQueueRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_onceward_v1_ResumeQueueResponse__Output>): grpc.ClientUnaryCall;
  resumeQueue(argument: _onceward_v1_ResumeQueueRequest, callback: grpc.requestCallback<_onceward_v1_ResumeQueueResponse__Output>): grpc.ClientUnaryCall;
  
}

export interface InboxServiceHandlers extends grpc.UntypedServiceImplementation {
  Discard: grpc.handleUnaryCall<_onceward_v1_DiscardRequest__Output, _onceward_v1_DiscardResponse>;
  
  Enqueue: grpc.handleUnaryCall<_onceward_v1_EnqueueRequest__Output, _onceward_v1_EnqueueResponse>;
  
  GetEvent: grpc.handleUnaryCall<_onceward_v1_GetEventRequest__Output, _onceward_v1_GetEventResponse>;
  
  ListDeliveries: grpc.handleUnaryCall<_onceward_v1_ListDeliveriesRequest__Output, _onceward_v1_ListDeliveriesResponse>;
  
  ListGaps: grpc.handleUnaryCall<_onceward_v1_ListGapsRequest__Output, _onceward_v1_ListGapsResponse>;
  
  ListQueues: grpc.handleUnaryCall<_onceward_v1_ListQueuesRequest__Output, _onceward_v1_ListQueuesResponse>;
  
  PauseQueue: grpc.handleUnaryCall<_onceward_v1_PauseQueueRequest__Output, _onceward_v1_PauseQueueResponse>;
  
  Redrive: grpc.handleUnaryCall<_onceward_v1_RedriveRequest__Output, _onceward_v1_RedriveResponse>;
  
  Replay: grpc.handleUnaryCall<_onceward_v1_ReplayRequest__Output, _onceward_v1_ReplayResponse>;
  
  ResumeQueue: grpc.handleUnaryCall<_onceward_v1_ResumeQueueRequest__Output, _onceward_v1_ResumeQueueResponse>;
  
}

export interface InboxServiceDefinition extends grpc.ServiceDefinition {
  Discard: MethodDefinition<_onceward_v1_DiscardRequest, _onceward_v1_DiscardResponse, _onceward_v1_DiscardRequest__Output, _onceward_v1_DiscardResponse__Output>
  Enqueue: MethodDefinition<_onceward_v1_EnqueueRequest, _onceward_v1_EnqueueResponse, _onceward_v1_EnqueueRequest__Output, _onceward_v1_EnqueueResponse__Output>
  GetEvent: MethodDefinition<_onceward_v1_GetEventRequest, _onceward_v1_GetEventResponse, _onceward_v1_GetEventRequest__Output, _onceward_v1_GetEventResponse__Output>
  ListDeliveries: MethodDefinition<_onceward_v1_ListDeliveriesRequest, _onceward_v1_ListDeliveriesResponse, _onceward_v1_ListDeliveriesRequest__Output, _onceward_v1_ListDeliveriesResponse__Output>
  ListGaps: MethodDefinition<_onceward_v1_ListGapsRequest, _onceward_v1_ListGapsResponse, _onceward_v1_ListGapsRequest__Output, _onceward_v1_ListGapsResponse__Output>
  ListQueues: MethodDefinition<_onceward_v1_ListQueuesRequest, _onceward_v1_ListQueuesResponse, _onceward_v1_ListQueuesRequest__Output, _onceward_v1_ListQueuesResponse__Output>
  PauseQueue: MethodDefinition<_onceward_v1_PauseQueueRequest, _onceward_v1_PauseQueueResponse, _onceward_v1_PauseQueueRequest__Output, _onceward_v1_PauseQueueResponse__Output>
  Redrive: MethodDefinition<_onceward_v1_RedriveRequest, _onceward_v1_RedriveResponse, _onceward_v1_RedriveRequest__Output, _onceward_v1_RedriveResponse__Output>
  Replay: MethodDefinition<_onceward_v1_ReplayRequest, _onceward_v1_ReplayResponse, _onceward_v1_ReplayRequest__Output, _onceward_v1_ReplayResponse__Output>
  ResumeQueue: MethodDefinition<_onceward_v1_ResumeQueueRequest, _onceward_v1_ResumeQueueResponse, _onceward_v1_ResumeQueueRequest__Output, _onceward_v1_ResumeQueueResponse__Output>
}
