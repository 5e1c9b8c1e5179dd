#include "base/metrics.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <iterator>
#include <numeric>
#include <variant>

#include "base/check.h"

namespace kvorum::metrics {

Histogram::Histogram(double start, double factor, size_t buckets) : buckets_(buckets) {
  KVORUM_CHECK(buckets > 0 && buckets <= kMaxBuckets, "{} buckets", buckets);
  for (size_t i = 0; i < buckets; ++i, start *= factor) bounds_[i] = start;
}

Histogram::Histogram(std::span<const double> bounds) : buckets_(bounds.size()) {
  KVORUM_CHECK(!bounds.empty() && bounds.size() <= kMaxBuckets, "{} buckets", bounds.size());
  KVORUM_CHECK(std::is_sorted(bounds.begin(), bounds.end()));
  std::copy(bounds.begin(), bounds.end(), bounds_.begin());
}

void Histogram::Observe(double v) {
  // The first bound that is not below v; values above them all, and NaN, belong to +Inf.
  size_t i = 0;
  while (i < buckets_ && !(v <= bounds_[i])) ++i;
  counts_[i].fetch_add(1, std::memory_order_relaxed);
  sum_.fetch_add(v, std::memory_order_relaxed);
}

Histogram::Snapshot Histogram::Read() const {
  Snapshot snapshot;
  snapshot.bounds.assign(bounds_.begin(), bounds_.begin() + buckets_);
  uint64_t count = 0;
  for (size_t i = 0; i <= buckets_; ++i) {
    count += counts_[i].load(std::memory_order_relaxed);
    snapshot.cumulative.push_back(count);
  }
  snapshot.sum = sum_.load(std::memory_order_relaxed);
  return snapshot;
}

Histogram::Snapshot Histogram::Snapshot::Since(const Snapshot& before) const {
  Snapshot since = *this;
  if (before.cumulative.size() != cumulative.size()) return since;
  // A process that has restarted counts from 0 again.
  for (size_t i = 0; i < cumulative.size(); ++i)
    since.cumulative[i] -= std::min(cumulative[i], before.cumulative[i]);
  since.sum -= before.sum;
  return since;
}

std::optional<double> Histogram::Snapshot::Quantile(double share) const {
  if (count() == 0) return std::nullopt;
  for (size_t i = 0; i < bounds.size(); ++i) {
    if (static_cast<double>(cumulative[i]) >= share * static_cast<double>(count())) return bounds[i];
  }
  return INFINITY;
}

namespace {

/// As Go's strconv.FormatFloat(v, 'g', -1, 64): the shortest digits that read back as v, with an exponent
/// below 1e-4 and from 1e6 on.
void AppendFloat(std::string& out, double v) {
  if (std::isnan(v)) {
    out += "NaN";
  } else if (std::isinf(v)) {
    out += v > 0 ? "+Inf" : "-Inf";
  } else {
    const double magnitude = std::abs(v);
    const bool fixed = v == 0 || (magnitude >= 1e-4 && magnitude < 1e6);
    char buffer[64];
    const auto end = std::to_chars(buffer, std::end(buffer), v == 0 ? 0.0 : v,
                                   fixed ? std::chars_format::fixed : std::chars_format::scientific);
    out.append(buffer, end.ptr);
  }
}

void AppendEscapedLabel(std::string& out, std::string_view text, bool quotes) {
  for (const char c : text) {
    if (c == '\\') {
      out += "\\\\";
    } else if (c == '\n') {
      out += "\\n";
    } else if (c == '"' && quotes) {
      out += "\\\"";
    } else {
      out += c;
    }
  }
}

std::string_view TypeName(Declared declared) {
  switch (declared) {
    case Declared::kCounter:
      return "counter";
    case Declared::kGauge:
      return "gauge";
    case Declared::kHistogram:
      return "histogram";
  }
  return "";
}

/// `a="1",b="2"`, in the order of the names.
std::string LabelText(const std::vector<std::string>& names, const LabelValues& values) {
  KVORUM_CHECK(names.size() == values.size(), "{} labels, {} values", names.size(), values.size());
  std::vector<size_t> order(names.size());
  std::iota(order.begin(), order.end(), 0);
  std::sort(order.begin(), order.end(), [&](size_t a, size_t b) { return names[a] < names[b]; });
  std::string out;
  for (const size_t i : order) {
    if (!out.empty()) out += ',';
    out += names[i];
    out += "=\"";
    AppendEscapedLabel(out, values[i], /*quotes=*/true);
    out += '"';
  }
  return out;
}

void AppendSample(std::string& out, std::string_view name, std::string_view suffix, std::string_view labels,
                  double value) {
  out += name;
  out += suffix;
  if (!labels.empty()) {
    out += '{';
    out += labels;
    out += '}';
  }
  out += ' ';
  AppendFloat(out, value);
  out += '\n';
}

void AppendHistogram(std::string& out, std::string_view name, const std::string& labels,
                     const Histogram& histogram) {
  const Histogram::Snapshot snapshot = histogram.Read();
  const std::string prefix = labels.empty() ? "le=\"" : labels + ",le=\"";
  for (size_t i = 0; i < snapshot.cumulative.size(); ++i) {
    std::string with_bound = prefix;
    AppendFloat(with_bound, i < snapshot.bounds.size() ? snapshot.bounds[i] : INFINITY);
    with_bound += '"';
    AppendSample(out, name, "_bucket", with_bound, static_cast<double>(snapshot.cumulative[i]));
  }
  AppendSample(out, name, "_sum", labels, snapshot.sum);
  AppendSample(out, name, "_count", labels, static_cast<double>(snapshot.cumulative.back()));
}

void AppendSampleValue(std::string& out, std::string_view name, const std::string& labels,
                       const Counter& counter) {
  AppendSample(out, name, "", labels, static_cast<double>(counter.value()));
}
void AppendSampleValue(std::string& out, std::string_view name, const std::string& labels,
                       const Gauge& gauge) {
  AppendSample(out, name, "", labels, static_cast<double>(gauge.value()));
}
void AppendSampleValue(std::string& out, std::string_view name, const std::string& labels,
                       const Histogram& histogram) {
  AppendHistogram(out, name, labels, histogram);
}

struct Callback {
  mutable absl::Mutex mutex;
  std::function<double()> read ABSL_GUARDED_BY(mutex);

  double value() const {
    std::function<double()> copy;
    {
      absl::MutexLock lock(&mutex);
      copy = read;
    }
    return copy();
  }
};

}  // namespace

/// One family: its declaration and exactly one of the metrics.
struct Registry::Entry {
  std::string help;
  Declared declared;
  std::variant<std::monostate, std::unique_ptr<Counter>, std::unique_ptr<Gauge>, std::unique_ptr<Histogram>,
               std::unique_ptr<Callback>, std::unique_ptr<Family<Counter>>, std::unique_ptr<Family<Gauge>>,
               std::unique_ptr<Family<Histogram>>>
      metric;

  /// The metric, made by `make` in the first call.
  template <typename Metric, typename Make>
  Metric& Get(std::string_view name, Make make) {
    if (std::holds_alternative<std::monostate>(metric)) metric = make();
    auto* held = std::get_if<std::unique_ptr<Metric>>(&metric);
    KVORUM_CHECK(held != nullptr, "metric {} is of another kind", name);
    return **held;
  }

  /// Null if the metric is of another kind.
  template <typename Metric>
  const Metric* As() const {
    const auto* held = std::get_if<std::unique_ptr<Metric>>(&metric);
    return held == nullptr ? nullptr : held->get();
  }

  void AppendTo(std::string& out, std::string_view name) const;
};

void Registry::Entry::AppendTo(std::string& out, std::string_view name) const {
  std::string samples;
  const auto append_family = [&](const auto& family) {
    family.ForEach([&](const LabelValues& values, const auto& member) {
      AppendSampleValue(samples, name, LabelText(family.label_names(), values), member);
    });
  };
  struct Visitor {
    std::string& samples;
    std::string_view name;
    const decltype(append_family)& family;
    void operator()(std::monostate) const {}
    void operator()(const std::unique_ptr<Counter>& m) const { AppendSampleValue(samples, name, "", *m); }
    void operator()(const std::unique_ptr<Gauge>& m) const { AppendSampleValue(samples, name, "", *m); }
    void operator()(const std::unique_ptr<Histogram>& m) const { AppendSampleValue(samples, name, "", *m); }
    void operator()(const std::unique_ptr<Callback>& m) const {
      AppendSample(samples, name, "", "", m->value());
    }
    void operator()(const std::unique_ptr<Family<Counter>>& m) const { family(*m); }
    void operator()(const std::unique_ptr<Family<Gauge>>& m) const { family(*m); }
    void operator()(const std::unique_ptr<Family<Histogram>>& m) const { family(*m); }
  };
  std::visit(Visitor{samples, name, append_family}, metric);
  if (samples.empty()) return;
  out += "# HELP ";
  out += name;
  out += ' ';
  AppendEscapedLabel(out, help, /*quotes=*/false);
  out += "\n# TYPE ";
  out += name;
  out += ' ';
  out += TypeName(declared);
  out += '\n';
  out += samples;
}

Registry::Registry() = default;
Registry::~Registry() = default;

Registry::Entry& Registry::Find(std::string_view name, std::string_view help, Declared declared) {
  auto it = entries_.find(name);
  if (it == entries_.end()) {
    it = entries_.emplace(std::string(name), std::make_unique<Entry>()).first;
    it->second->help = std::string(help);
    it->second->declared = declared;
  }
  KVORUM_CHECK(it->second->declared == declared, "metric {} is declared differently", name);
  return *it->second;
}

Counter& Registry::NewCounter(std::string_view name, std::string_view help, Declared declared) {
  absl::MutexLock lock(&mutex_);
  return Find(name, help, declared).Get<Counter>(name, [] { return std::make_unique<Counter>(); });
}

Gauge& Registry::NewGauge(std::string_view name, std::string_view help) {
  absl::MutexLock lock(&mutex_);
  return Find(name, help, Declared::kGauge).Get<Gauge>(name, [] { return std::make_unique<Gauge>(); });
}

void Registry::NewGaugeCallback(std::string_view name, std::string_view help, std::function<double()> read,
                                Declared declared) {
  absl::MutexLock lock(&mutex_);
  Callback& callback =
      Find(name, help, declared).Get<Callback>(name, [] { return std::make_unique<Callback>(); });
  absl::MutexLock callback_lock(&callback.mutex);
  callback.read = std::move(read);
}

Histogram& Registry::NewHistogram(std::string_view name, std::string_view help, double start, double factor,
                                  size_t buckets) {
  absl::MutexLock lock(&mutex_);
  return Find(name, help, Declared::kHistogram).Get<Histogram>(name, [&] {
    return std::make_unique<Histogram>(start, factor, buckets);
  });
}

Family<Counter>& Registry::NewCounterFamily(std::string_view name, std::string_view help,
                                            std::vector<std::string> label_names, Declared declared) {
  absl::MutexLock lock(&mutex_);
  return Find(name, help, declared).Get<Family<Counter>>(name, [&] {
    return std::make_unique<Family<Counter>>(std::move(label_names),
                                             [] { return std::make_unique<Counter>(); });
  });
}

Family<Gauge>& Registry::NewGaugeFamily(std::string_view name, std::string_view help,
                                        std::vector<std::string> label_names) {
  absl::MutexLock lock(&mutex_);
  return Find(name, help, Declared::kGauge).Get<Family<Gauge>>(name, [&] {
    return std::make_unique<Family<Gauge>>(std::move(label_names), [] { return std::make_unique<Gauge>(); });
  });
}

Family<Histogram>& Registry::NewHistogramFamily(std::string_view name, std::string_view help,
                                                std::vector<std::string> label_names, double start,
                                                double factor, size_t buckets) {
  absl::MutexLock lock(&mutex_);
  return Find(name, help, Declared::kHistogram).Get<Family<Histogram>>(name, [&] {
    return std::make_unique<Family<Histogram>>(std::move(label_names), [start, factor, buckets] {
      return std::make_unique<Histogram>(start, factor, buckets);
    });
  });
}

Family<Histogram>& Registry::NewHistogramFamily(std::string_view name, std::string_view help,
                                                std::vector<std::string> label_names,
                                                std::vector<double> bounds) {
  absl::MutexLock lock(&mutex_);
  return Find(name, help, Declared::kHistogram).Get<Family<Histogram>>(name, [&] {
    return std::make_unique<Family<Histogram>>(
        std::move(label_names), [bounds = std::move(bounds)] { return std::make_unique<Histogram>(bounds); });
  });
}

const Registry::Entry* Registry::Lookup(std::string_view name) const {
  absl::MutexLock lock(&mutex_);
  const auto found = entries_.find(name);
  return found == entries_.end() ? nullptr : found->second.get();
}

std::map<std::string, double> Registry::Values(std::string_view name) const {
  std::map<std::string, double> values;
  const Entry* const entry = Lookup(name);
  if (entry == nullptr) return values;
  const auto add = [&values](const LabelValues& labels, const auto& metric) {
    values[labels.empty() ? "" : labels[0]] += static_cast<double>(metric.value());
  };
  if (const auto* counter = entry->As<Counter>()) add({}, *counter);
  if (const auto* gauge = entry->As<Gauge>()) add({}, *gauge);
  if (const auto* callback = entry->As<Callback>()) add({}, *callback);
  if (const auto* counters = entry->As<Family<Counter>>()) counters->ForEach(add);
  if (const auto* gauges = entry->As<Family<Gauge>>()) gauges->ForEach(add);
  KVORUM_CHECK(entry->declared != Declared::kHistogram, "metric {} is a histogram", name);
  return values;
}

Histogram::Snapshot Registry::Distribution(std::string_view name, std::string_view label) const {
  const Entry* const entry = Lookup(name);
  if (entry == nullptr) return {};
  if (const auto* histogram = entry->As<Histogram>()) return histogram->Read();
  KVORUM_CHECK(entry->As<Family<Histogram>>() != nullptr, "metric {} is of another kind", name);
  Histogram::Snapshot all;
  entry->As<Family<Histogram>>()->ForEach([&](const LabelValues& labels, const Histogram& histogram) {
    if (!label.empty() && labels[0] != label) return;
    const Histogram::Snapshot before = std::exchange(all, histogram.Read());
    all.sum += before.sum;
    for (size_t i = 0; i < before.cumulative.size(); ++i) all.cumulative[i] += before.cumulative[i];
  });
  return all;
}

std::string Registry::Text() const {
  // Entries are never removed, and callbacks may use the registry: no lock is held while they run.
  std::vector<std::pair<std::string_view, const Entry*>> entries;
  {
    absl::MutexLock lock(&mutex_);
    for (const auto& [name, entry] : entries_) entries.emplace_back(name, entry.get());
  }
  std::string out;
  for (const auto& [name, entry] : entries) entry->AppendTo(out, name);
  return out;
}

}  // namespace kvorum::metrics
