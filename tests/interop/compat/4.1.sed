# What Kafka 4.1 names differently from 4.2. It is applied together with 4.2.sed.
s/setMaxBatchSizeBytes/setMaxBatchSize/
