/* delay FD FD SECONDS LOSS: copies packets between two tun devices, with a constant delay and random loss. */
#define _GNU_SOURCE
#include <poll.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define SLOTS 8192
#define PACKET_BYTES 1600
#define LIFETIME_S 300

static struct { double due_s; int target, length; char bytes[PACKET_BYTES]; } queue[SLOTS];

static double now_s(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

int main(int argc, char **argv) {
  struct pollfd ends[2] = {{atoi(argv[1]), POLLIN}, {atoi(argv[2]), POLLIN}};
  double delay_s = atof(argv[3]), loss = atof(argv[4]);
  long head = 0, tail = 0;
  alarm(LIFETIME_S);
  srand48(getpid());
  for (;;) {
    double wait_s = head < tail ? queue[head % SLOTS].due_s - now_s() : 0.5;
    struct timespec timeout = {0, wait_s > 0 ? wait_s * 1e9 : 0};
    ppoll(ends, 2, &timeout, 0);
    for (int end = 0; end < 2; end++)
      while (ends[end].revents && tail - head < SLOTS &&
             (queue[tail % SLOTS].length = read(ends[end].fd, queue[tail % SLOTS].bytes, PACKET_BYTES)) > 0)
        if (drand48() >= loss) {
          queue[tail % SLOTS].due_s = now_s() + delay_s;
          queue[tail++ % SLOTS].target = ends[1 - end].fd;
        }
    for (; head < tail && queue[head % SLOTS].due_s <= now_s(); head++)
      write(queue[head % SLOTS].target, queue[head % SLOTS].bytes, queue[head % SLOTS].length);
  }
}
