// All that runs in the guest's containers. It is static and never forks, because new processes are slow there.
//
//     server web TEXT         answers each request with TEXT
//     server proxy ADDRESS    passes each request on to ADDRESS, once
//     server health           exits with 0 if the server in this container listens
//     server crash            exits with 1
//
// On SIGTERM, a server finishes the requests that it has.
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

// A task that got requests before it is healthy would refuse them.
#define STARTUP_SECONDS 1
// Longer than the time between two requests, so that one is always under way.
#define ANSWER_MICROSECONDS 300000

static const char *argument;
static void (*answer)(int client);

static struct sockaddr_in http_at(const char *host) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(80), .sin_addr.s_addr = inet_addr(host)};
}

static int connect_to(int connection, const char *host) {
    struct sockaddr_in address = http_at(host);
    return connect(connection, (struct sockaddr *)&address, sizeof address);
}

static void answer_with_text(int client) {
    usleep(ANSWER_MICROSECONDS);
    dprintf(client, "HTTP/1.0 200 OK\r\nContent-Length: %zu\r\n\r\n%s", strlen(argument), argument);
}

static void answer_from_upstream(int client) {
    int upstream = socket(AF_INET, SOCK_STREAM, 0);
    if (connect_to(upstream, argument) == 0) {
        char response[1024];
        ssize_t size;
        dprintf(upstream, "GET / HTTP/1.0\r\n\r\n");
        while ((size = read(upstream, response, sizeof response)) > 0) send(client, response, size, 0);
    } else {
        dprintf(client, "HTTP/1.0 502 %s\r\n\r\n", strerror(errno));
    }
    close(upstream);
}

static void *handle(void *connection) {
    int client = (intptr_t)connection;
    char request[1024];
    if (read(client, request, sizeof request) > 0) answer(client);
    close(client);
    return NULL;
}

static int serve(void) {
    sigset_t stop;
    sigemptyset(&stop);
    sigaddset(&stop, SIGTERM);
    sigprocmask(SIG_BLOCK, &stop, NULL);
    signal(SIGPIPE, SIG_IGN);

    sleep(STARTUP_SECONDS);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = http_at("0.0.0.0");
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, SOMAXCONN) != 0) {
        perror("cannot listen");
        return 1;
    }

    // Connections that wait come before the signal.
    struct pollfd events[] = {{.fd = listener, .events = POLLIN}, {.fd = signalfd(-1, &stop, 0), .events = POLLIN}};
    while (poll(events, 2, -1) > 0 && events[0].revents) {
        pthread_t thread;
        intptr_t client = accept(listener, NULL, NULL);
        if (pthread_create(&thread, NULL, handle, (void *)client) == 0) pthread_detach(thread);
    }
    close(listener);
    // The process ends with its last thread.
    pthread_exit(NULL);
}

int main(int argc, char **argv) {
    if (argc == 2 && strcmp(argv[1], "health") == 0) return connect_to(socket(AF_INET, SOCK_STREAM, 0), "127.0.0.1") != 0;
    if (argc != 3) return 1;

    answer = strcmp(argv[1], "proxy") == 0 ? answer_from_upstream : answer_with_text;
    argument = argv[2];
    return serve();
}
