package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
)

// step stands for one step of the user's work in Go. It returns an error if the step fails or ctx ends.
func step(ctx context.Context, name string, token any) error {
	address := fmt.Sprintf("%s/%s?token=%d", os.Getenv("WORK_URL"), url.PathEscape(name), token)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}
