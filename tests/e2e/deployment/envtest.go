// Starts a control plane with controller-runtime's envtest, which runs $KUBEBUILDER_ASSETS/etcd, and stores one object.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

func run() (err error) {
	environment := &envtest.Environment{}
	config, err := environment.Start()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, environment.Stop()) }()

	ctx := context.Background()
	configMaps := kubernetes.NewForConfigOrDie(config).CoreV1().ConfigMaps(metav1.NamespaceSystem)
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "greeting"}, Data: map[string]string{"text": "hello"}}
	if _, err := configMaps.Create(ctx, object, metav1.CreateOptions{}); err != nil {
		return err
	}
	stored, err := configMaps.Get(ctx, object.Name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	fmt.Println(stored.Data["text"])
	return nil
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
