// simgrid_transfers AT_ONCE TRANSFERS: the workload of against_simgrid.py, in SimGrid's default network model.
// Prints the CPU seconds of the simulation without its set-up, the number of transfers, and their mean duration.
#include <cstdio>
#include <ctime>
#include <random>
#include <simgrid/s4u.hpp>

namespace s4u = simgrid::s4u;

static std::pair<simgrid::kernel::routing::NetPoint*, simgrid::kernel::routing::NetPoint*>
create_host(s4u::NetZone* zone, const std::vector<unsigned long>&, unsigned long id) {
  return {zone->create_host("host-" + std::to_string(id), 1e9)->seal()->get_netpoint(), nullptr};
}

int main(int argc, char** argv) {
  s4u::Engine engine(&argc, argv);
  const int at_once = std::stoi(argv[1]), transfers = std::stoi(argv[2]);
  // 16 pods of 8 edge and 8 aggregation switches, 64 core switches, and 8 hosts at each edge switch.
  s4u::create_fatTree_zone("fabric", nullptr, {3, {8, 8, 16}, {1, 8, 8}, {1, 1, 1}}, {create_host, {}, {}}, 125e6, 10e-6,
                           s4u::Link::SharingPolicy::SPLITDUPLEX)->seal();
  const auto hosts = engine.get_all_hosts();
  std::mt19937_64 random(1);
  int started = 0;
  double total_s = 0.0;
  for (int user = 0; user < at_once; user++)
    s4u::Actor::create("user", hosts[0], [&] {
      while (started < transfers) {
        started++;
        const size_t from = random() % hosts.size(), to = (from + 1 + random() % (hosts.size() - 1)) % hosts.size();
        const double start_s = s4u::Engine::get_clock();
        s4u::Comm::sendto(hosts[from], hosts[to], std::uniform_int_distribution<>(1000000, 19000000)(random));
        total_s += s4u::Engine::get_clock() - start_s;
      }
    });
  const std::clock_t before = std::clock();
  engine.run();
  std::printf("%f %d %f\n", double(std::clock() - before) / CLOCKS_PER_SEC, started, total_s / started);
}
