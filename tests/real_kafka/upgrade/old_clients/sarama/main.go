// Does the same as Client.java, with Sarama.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/Shopify/sarama"
)

type handler struct {
	consumed chan *sarama.ConsumerMessage
}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		session.MarkMessage(message, "")
		select {
		case h.consumed <- message:
		default:
		}
	}
	return nil
}

func main() {
	servers, topic, name, groupID := strings.Split(os.Args[1], ","), os.Args[2], os.Args[3], os.Args[4]
	config := sarama.NewConfig()
	config.ClientID = name
	config.Producer.Return.Successes = true
	config.Producer.Retry.Max = 0
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Offsets.AutoCommit.Interval = 200 * time.Millisecond

	producer, err := sarama.NewSyncProducer(servers, config)
	for partition := int32(0); partition < 3 && err == nil; partition++ {
		message := &sarama.ProducerMessage{Topic: topic, Partition: partition, Value: sarama.StringEncoder(name)}
		_, _, err = producer.SendMessage(message)
	}
	fmt.Printf("produced=%t\n", err == nil)

	group, err := sarama.NewConsumerGroup(servers, groupID, config)
	if err != nil {
		panic(err)
	}
	consumed := make(chan *sarama.ConsumerMessage, 1)
	go func() {
		for {
			group.Consume(context.Background(), []string{topic}, handler{consumed})
		}
	}()
	select {
	case message := <-consumed:
		fmt.Println("consumed=true")
		fmt.Printf("committed=%t\n", commits(servers, groupID, message))
	case <-time.After(8 * time.Second):
		fmt.Println("consumed=false\ncommitted=false")
	}
	fmt.Println("done")
	select {}
}

// Commits happen in the background, so errors aren't returned.
func commits(servers []string, group string, message *sarama.ConsumerMessage) bool {
	config := sarama.NewConfig()
	config.ClientID = "committed-offsets"
	admin, err := sarama.NewClusterAdmin(servers, config)
	if err != nil {
		panic(err)
	}
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		partitions := map[string][]int32{message.Topic: {message.Partition}}
		offsets, err := admin.ListConsumerGroupOffsets(group, partitions)
		if err == nil && offsets.GetBlock(message.Topic, message.Partition).Offset > message.Offset {
			return true
		}
	}
	return false
}
