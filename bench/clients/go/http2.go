package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"log"
	"math"
	"net"
	"strconv"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	// HTTP/2's initial sizes.
	windowBytes      = 65_535
	headerTableBytes = 4096
	// prefixBytes precede each gRPC message.
	prefixBytes = 5
)

// unaryConn sends small unary calls on one connection. A call of grpc-go takes as much CPU as the sidecar needs to
// reject it, so on two cores that generator would be overloaded first.
type unaryConn struct {
	authority string
	mu        sync.Mutex
	hasWindow *sync.Cond
	window    int
	unsent    bytes.Buffer
	hasUnsent chan struct{}
	framer    *http2.Framer
	headers   bytes.Buffer
	encoder   *hpack.Encoder
	nextID    uint32
	calls     map[uint32]*unaryCall
}

type unaryCall struct {
	body []byte
	code chan codes.Code
}

func dialUnary(address string) (*unaryConn, error) {
	socket, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	c := &unaryConn{
		authority: address, window: windowBytes, hasUnsent: make(chan struct{}, 1), nextID: 1,
		calls: map[uint32]*unaryCall{},
	}
	c.hasWindow, c.encoder = sync.NewCond(&c.mu), hpack.NewEncoder(&c.headers)
	c.framer = http2.NewFramer(&c.unsent, bufio.NewReader(socket))
	c.framer.ReadMetaHeaders = hpack.NewDecoder(headerTableBytes, nil)
	c.unsent.WriteString(http2.ClientPreface)
	c.sent(c.framer.WriteSettings(), c.framer.WriteWindowUpdate(0, math.MaxInt32-windowBytes))
	go c.write(socket)
	go c.read()
	return c, nil
}

func (c *unaryConn) Invoke(ctx context.Context, path string, request, response any, _ ...grpc.CallOption) error {
	message, err := proto.MarshalOptions{}.MarshalAppend(make([]byte, prefixBytes), request.(proto.Message))
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint32(message[1:], uint32(len(message)-prefixBytes))
	call := c.start(path, message)
	select {
	case <-ctx.Done():
		return ctx.Err()
	case code := <-call.code:
		if code != codes.OK {
			return status.Error(code, "")
		}
		return proto.Unmarshal(call.body[prefixBytes:], response.(proto.Message))
	}
}

func (*unaryConn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, errors.ErrUnsupported
}

// start sends the same headers as grpc-go.
func (c *unaryConn) start(path string, message []byte) *unaryCall {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.window < len(message) {
		c.hasWindow.Wait()
	}
	id, call := c.nextID, &unaryCall{code: make(chan codes.Code, 1)}
	c.calls[id], c.nextID, c.window = call, id+2, c.window-len(message)
	c.headers.Reset()
	for _, field := range [...][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":path", path}, {":authority", c.authority},
		{"content-type", "application/grpc"}, {"user-agent", "grpc-go/" + grpc.Version}, {"te", "trailers"},
		{"grpc-timeout", strconv.FormatInt(timeout.Microseconds()-int64(id%100), 10) + "u"},
	} {
		c.sent(c.encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]}))
	}
	headers := http2.HeadersFrameParam{StreamID: id, BlockFragment: c.headers.Bytes(), EndHeaders: true}
	c.sent(c.framer.WriteHeaders(headers), c.framer.WriteData(id, true, message))
	return call
}

// sent takes the results of writes to the buffers, and wakes the writer.
func (c *unaryConn) sent(results ...error) {
	check(errors.Join(results...))
	select {
	case c.hasUnsent <- struct{}{}:
	default:
	}
}

func (c *unaryConn) write(socket net.Conn) {
	var sending bytes.Buffer
	for range c.hasUnsent {
		c.mu.Lock()
		sending, c.unsent = c.unsent, sending
		c.mu.Unlock()
		_, err := sending.WriteTo(socket)
		check(err)
	}
}

func (c *unaryConn) read() {
	for {
		frame, err := c.framer.ReadFrame()
		check(err)
		c.mu.Lock()
		c.receive(frame)
		c.mu.Unlock()
	}
}

func (c *unaryConn) receive(frame http2.Frame) {
	id := frame.Header().StreamID
	switch frame := frame.(type) {
	case *http2.DataFrame:
		c.calls[id].body = append(c.calls[id].body, frame.Data()...)
	case *http2.MetaHeadersFrame:
		for _, field := range frame.Fields {
			if field.Name == "grpc-status" {
				code, err := strconv.Atoi(field.Value)
				check(err)
				c.calls[id].code <- codes.Code(code)
				delete(c.calls, id)
			}
		}
	case *http2.WindowUpdateFrame:
		if id == 0 {
			c.window += int(frame.Increment)
			c.hasWindow.Broadcast()
		}
	case *http2.SettingsFrame:
		if !frame.IsAck() {
			c.sent(c.framer.WriteSettingsAck())
		}
	case *http2.PingFrame:
		c.sent(c.framer.WritePing(true, frame.Data))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
